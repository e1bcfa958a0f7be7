package mix

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/thesyncim/gopus"
)

const (
	// mixdownVoices is the number of tracks that are mixed at a time. The noise of more would add up.
	mixdownVoices = 4
	stereoFrame   = 2 * frameTicks // samples
)

// Track is stored Opus audio.
type Track struct {
	Start time.Duration // in the mix
	// Packets yields the packets in order, with their times since Start. A packet without data stands for a lost one.
	// Mixdown retains the packets.
	Packets iter.Seq2[time.Duration, []byte]
	// Level, which may be nil, returns the audio level at a time of the mix, in -dBov. While the level is unknown, the track
	// is decoded to measure it.
	Level func(at time.Duration) (level uint8, known bool)
}

// Mixdown mixes the loudest tracks at each moment into Opus packets of FrameDuration, until the last track has ended.
// It reads each track only while that plays, and stops at the first error of write, which must not retain the packet.
func Mixdown(tracks []Track, write func(at time.Duration, packet []byte) error) error {
	tracks = slices.SortedFunc(slices.Values(tracks), func(a, b Track) int { return cmp.Compare(a.Start, b.Start) })
	m := &mixdown{decoders: pool[decoder]{create: newStereoDecoder}, out: newOutput(stereoFrame)}
	defer func() {
		for _, r := range m.playing {
			r.stop()
		}
	}()
	for at := time.Duration(0); len(tracks)+len(m.playing) > 0; at += FrameDuration {
		for ; len(tracks) > 0 && tracks[0].Start <= at; tracks = tracks[1:] {
			m.playing = append(m.playing, newTrackReader(tracks[0], &m.decoders))
		}
		m.preselect(at)
		packet, err := m.mixFrame()
		if err == nil {
			err = write(at, packet)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// mixdown is the state of Mixdown.
type mixdown struct {
	playing  []*trackReader
	ranked   []*trackReader // scratch space of preselect
	decoders pool[decoder]
	encoder  encoder // nil at the start and after a failure
	out      output
}

func (m *mixdown) mixFrame() (packet []byte, err error) {
	for _, r := range m.playing {
		r.decodeFrame()
	}
	slices.SortStableFunc(m.playing, func(a, b *trackReader) int { return cmp.Compare(b.loudness, a.loudness) })
	sum, audible := m.out.sum, false
	clear(sum)
	for rank, r := range m.playing {
		if rank < mixdownVoices && r.loudness > silentLevel-faintLevel {
			audible = true
			for i := range sum {
				sum[i] += r.pcm[i]
			}
		}
		r.pcm = slices.Delete(r.pcm, 0, stereoFrame)
	}
	m.playing = slices.DeleteFunc(m.playing, func(r *trackReader) bool { return len(r.ahead) == 0 && len(r.pcm) == 0 })
	if !audible {
		return opusSilence, nil
	}
	return m.encodeSum()
}

func (m *mixdown) encodeSum() (packet []byte, err error) {
	if m.encoder == nil {
		if m.encoder, err = newStereoEncoder(); err != nil {
			return nil, err
		}
	}
	for i, s := range m.out.sum {
		m.out.sum[i] = limit(s)
	}
	if n, err := encodeFrame(m.encoder, m.out.sum, m.out.payload); err == nil {
		return m.out.payload[:n], nil
	}
	m.encoder = nil // a failure costs one frame
	return opusSilence, nil
}

// storedPacket is a packet of a Track.
type storedPacket struct {
	start   int64
	payload []byte
}

// trackReader decodes a Track.
type trackReader struct {
	next func() (time.Duration, []byte, bool)
	stop func()

	ahead   []storedPacket // read, but not decoded yet; empty at the end of the track
	updates updateDetector

	decoders *pool[decoder]
	decoder  decoder   // nil during silence
	conceal  int64     // how much of a following loss may still be concealed
	pcm      []float32 // not mixed yet
	end      int64     // of pcm
	loudness float32   // as in voice

	level    func(time.Duration) (uint8, bool)
	expected float32 // loudness, according to level
	skipped  bool    // packets count as silence
}

func newTrackReader(t Track, decoders *pool[decoder]) *trackReader {
	r := &trackReader{decoders: decoders, level: t.Level}
	r.next, r.stop = iter.Pull2(t.Packets)
	r.readAhead(1)
	return r
}

// readAhead extends ahead to n packets, and reports whether the track has that many.
func (r *trackReader) readAhead(n int) bool {
	for len(r.ahead) < n {
		at, payload, more := r.next()
		if !more {
			return false
		}
		r.ahead = append(r.ahead, storedPacket{at.Microseconds() * millisecond / 1000, payload})
	}
	return true
}

// isContinued reports whether a packet with audio starts within soundLookahead after pcm.
func (r *trackReader) isContinued() bool {
	for i := 0; i < soundLookahead/concealmentUnit && r.readAhead(i+1) && r.ahead[i].start < r.end+soundLookahead; i++ {
		if hasAudio(r.ahead[i].payload) {
			return true
		}
	}
	return false
}

// decodeFrame extends pcm to at least one frame, and measures that frame.
func (r *trackReader) decodeFrame() {
	for len(r.pcm) < stereoFrame {
		if len(r.ahead) == 0 || r.ahead[0].start >= r.end+frameTicks {
			r.appendSilence(int64(stereoFrame-len(r.pcm)) / 2)
			break
		}
		r.appendPacket()
	}
	if r.skipped {
		r.loudness = 0
		return
	}
	r.loudness = max(float32(silentLevel-levelOf(r.pcm[:stereoFrame])), r.loudness-loudnessDecay)
}

// appendPacket decodes the next packet into pcm.
func (r *trackReader) appendPacket() {
	packet, start := r.ahead[0].payload, r.end
	r.ahead = slices.Delete(r.ahead, 0, 1)
	r.readAhead(1)
	pcm := r.appendSilence(opusDuration(packet))
	if r.decode(packet, pcm) != nil {
		clear(pcm)
		r.decoder = nil // its state is unknown, so it does not return to the pool
	}
	if !hasAudio(packet) {
		return
	}
	continued, level := r.isContinued(), uint8(0)
	if !continued && !r.skipped { // only the last packet before a pause is compared
		level = levelOf(pcm)
	}
	if r.updates.observe(start, r.end, level, continued) {
		r.conceal = 0
		clear(pcm)
	}
}

// appendSilence returns the new samples.
func (r *trackReader) appendSilence(ticks int64) []float32 {
	r.pcm = append(r.pcm, make([]float32, 2*ticks)...)
	r.end += ticks
	return r.pcm[int64(len(r.pcm))-2*ticks:]
}

// decode leaves pcm unchanged for a packet of silence.
func (r *trackReader) decode(packet []byte, pcm []float32) (err error) {
	switch {
	case len(pcm) == 0:
	case hasAudio(packet) && !r.skipped:
		if r.decoder == nil {
			if r.decoder, err = r.decoders.get(); err != nil {
				return err
			}
		}
		r.conceal = maxConcealment
		return decodePacket(r.decoder, packet, pcm)
	case r.decoder == nil:
	case len(packet) <= maxDTXPayload && r.conceal > 0 && !r.skipped:
		r.conceal -= int64(len(pcm) / 2)
		return concealLoss(r.decoder, r.findRedundancy(len(pcm)/2), pcm)
	default:
		r.decoders.put(r.decoder)
		r.decoder = nil
	}
	return nil
}

// findRedundancy returns the next packet if its FEC data would replace a loss of that many ticks, or nil.
func (r *trackReader) findRedundancy(ticks int) []byte {
	if len(r.ahead) > 0 && hasAudio(r.ahead[0].payload) && gopus.ParseTOC(r.ahead[0].payload[0]).FrameSize == ticks {
		return r.ahead[0].payload
	}
	return nil
}
