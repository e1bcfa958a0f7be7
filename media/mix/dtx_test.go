package mix

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// Frames of the stream "pause".
const (
	pauseStart  = 80  // the concealment of the last noise has ended
	quietSpeech = 252 // the first packet after the pause
)

// dtxSenders has the rules by which senders choose the packets without audio that they send.
var dtxSenders = map[string]func(previous Packet) bool{
	"all empty packets":      func(Packet) bool { return true },
	"the first empty packet": func(previous Packet) bool { return len(previous.Payload) > maxDTXPayload }, // libwebrtc
	"no empty packet":        func(Packet) bool { return false },
}

// sendPause returns the packets of the stream "pause" by frame. Those that are not sent have no payload.
func sendPause(t testing.TB, sendsEmpty func(previous Packet) bool) []Packet {
	t.Helper()
	encoded := readPackets(t, "pause")
	sent, seq := make([]Packet, len(encoded)), uint16(0)
	for i, p := range encoded {
		if len(p.Payload) > maxDTXPayload || sendsEmpty(encoded[i-1]) {
			sent[i], sent[i].Seq = p, seq
			seq++
		}
	}
	return sent
}

// storePause returns the packets as a capture stores them.
func storePause(packets []Packet, start time.Duration) Track {
	return Track{Start: start, Packets: func(yield func(time.Duration, []byte) bool) {
		missing := 0
		for i, p := range packets {
			missing++
			switch {
			case p.Payload != nil:
				missing = 0
			case missing <= 3:
				p.Payload = opusSilence[:1]
			default:
				p.Payload = opusSilence
			}
			if !yield(time.Duration(i)*FrameDuration, p.Payload) {
				return
			}
		}
	}}
}

// mixLevels returns the level of each frame of a mixer's output, without the delay of the jitter buffer.
func mixLevels(t *testing.T, rate int, packets []Packet) (levels []uint8) {
	t.Helper()
	withMixer(t, Config{Rate: rate}, func(t *testing.T, m *Mixer) {
		s, in := listen(t, m, PCM, true), m.AddInput()
		play(m, len(packets), func(i int) { in.Write(packets[i]) })
		m.Close()
		for _, f := range s.frames[minBuffer/frameTicks:] {
			levels = append(levels, f.Level)
		}
	})
	return levels
}

// mixdownLevels returns the level of each frame of a mixdown before it is encoded.
func mixdownLevels(t *testing.T, packets []Packet) (levels []uint8) {
	t.Helper()
	m := &mixdown{decoders: pool[decoder]{create: newStereoDecoder}, out: newOutput(stereoFrame)}
	r := newTrackReader(storePause(packets, 0), &m.decoders)
	defer r.stop()
	for m.playing = []*trackReader{r}; len(m.playing) > 0; {
		if _, err := m.mixFrame(); err != nil {
			t.Fatal(err)
		}
		levels = append(levels, levelOf(m.out.sum))
	}
	return levels
}

func TestPauseIsSilent(t *testing.T) {
	for name, sendsEmpty := range dtxSenders {
		for _, lost := range []int{0, quietSpeech + 1, 112} { // 112 follows an update
			t.Run(fmt.Sprintf("%s/lost=%d", name, lost), func(t *testing.T) {
				packets := sendPause(t, sendsEmpty)
				if lost > 0 {
					packets[lost].Payload = nil
				}
				withoutLevels := slices.Clone(packets)
				for i := range withoutLevels {
					withoutLevels[i].HasLevel = false
				}
				for output, levels := range map[string][]uint8{
					"telephone": mixLevels(t, narrowRate, packets), "player": mixLevels(t, clockRate, packets),
					"input without levels": mixLevels(t, wideRate, withoutLevels), "recording": mixdownLevels(t, packets),
				} {
					if pause := levels[pauseStart:quietSpeech]; slices.Min(pause) != silentLevel {
						t.Errorf("%s: the pause has the levels %v", output, pause)
					}
					if speech := levels[quietSpeech:]; speech[0] > 45 || slices.Max(speech) > 65 {
						t.Errorf("%s: the speech has the levels %v", output, speech)
					}
				}
			})
		}
	}
}

// Only what follows a packet, or a rise in level, distinguishes a sound from an update.
func TestSoundsAfterAPause(t *testing.T) {
	const at = 230
	for name, c := range map[string]struct{ from, count int }{
		"as quiet as the noise": {55, 10},
		"one packet":            {quietSpeech + 12, 1},
	} {
		t.Run(name, func(t *testing.T) {
			packets := sendPause(t, dtxSenders["no empty packet"])
			for i, p := range packets[c.from:][:c.count] {
				p.Seq, p.Timestamp = 1000+uint16(i), uint32((at+i)*frameTicks)
				packets[at+i] = p
			}
			clear(packets[at+c.count:])
			for _, levels := range [][]uint8{mixLevels(t, clockRate, packets), mixdownLevels(t, packets)} {
				if sound := levels[at:][:c.count]; slices.Max(sound) > 65 {
					t.Errorf("the sound has the levels %v", sound)
				}
				if after := levels[at+c.count+7:]; slices.Min(after) != silentLevel {
					t.Errorf("after the last packet, the levels are %v", after)
				}
			}
		})
	}
}

func TestQuietSoundInLongPackets(t *testing.T) {
	const at, frames = 230, 6
	packets := sendPause(t, dtxSenders["no empty packet"])
	p := packets[55]
	p.Payload = append([]byte{p.Payload[0] | 3, frames}, slices.Repeat(p.Payload[1:], frames)...) // RFC 6716, 3.2.5
	clear(packets[at:])
	for i := range 2 {
		p.Seq, p.Timestamp = 1000+uint16(i), uint32((at+i*frames)*frameTicks)
		packets[at+i*frames] = p
	}
	if sound := mixLevels(t, clockRate, packets)[at:][:frames]; slices.Max(sound) > 65 {
		t.Errorf("the first packet has the levels %v", sound)
	}
}

// silentPackets returns the updates of a browser's silent microphone for a number of frames.
func silentPackets(b *testing.B, frames, phase int) []Packet {
	const firstUpdate, period = 90, 7 * 21
	cycle := sendPause(b, dtxSenders["the first empty packet"])[firstUpdate:][:period]
	packets, seq := make([]Packet, frames), uint16(0)
	for i := range packets {
		if p := cycle[(i+phase)%period]; p.Payload != nil {
			p.Seq, p.Timestamp = seq, uint32(i*frameTicks)
			packets[i] = p
			seq++
		}
	}
	return packets
}

// BenchmarkSilentRoom mixes 30 s of 30 unmuted participants who do not speak.
func BenchmarkSilentRoom(b *testing.B) {
	const frames = 1500
	var talkers [][]Packet
	var tracks []Track
	for i := range 30 {
		talkers = append(talkers, silentPackets(b, frames, i))
		tracks = append(tracks, storePause(talkers[i], 0))
		tracks[i].Level = func(time.Duration) (uint8, bool) { return 55, true }
	}
	for _, c := range []struct {
		name  string
		codec Codec
	}{{"pcmu", PCMU}, {"opus", Opus}} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				m, _ := newMixer(Config{Rate: c.codec.SampleRate()})
				_, _ = m.AddListener(ListenerConfig{Codec: c.codec, All: true, Write: func(Frame) {}})
				for range talkers {
					m.AddInput()
				}
				for frame := range frames {
					for i, in := range m.inputs {
						if p := talkers[i][frame]; p.Payload != nil {
							in.ring.push(header{arrived: int64(p.Timestamp), timestamp: p.Timestamp, seq: p.Seq, level: p.Level, hasLevel: true}, p.Payload)
						}
					}
					m.mixUntil(time.Duration(frame+1) * FrameDuration)
				}
			}
		})
	}
	b.Run("recording", func(b *testing.B) {
		for b.Loop() {
			_ = Mixdown(tracks, func(time.Duration, []byte) error { return nil })
		}
	})
}
