package capture

import (
	"errors"
	"fmt"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/thesyncim/gopus"
	"github.com/zaf/g711"

	"dragoman/media/forward"
	"dragoman/media/frames"
	"dragoman/media/mix"
)

const (
	opusRate          = 48000
	transcodedBitrate = 24000
	// audioFrame is the duration of a frame of silence and of transcoded audio.
	audioFrame = 20 * time.Millisecond
	// maxOpusPacket is the longest duration of a packet (RFC 6716, 3.2.5).
	maxOpusPacket = 120 * time.Millisecond
	// quietLevel is the audio level from which a packet has no speech, in -dBov.
	quietLevel = 50
	// minAudioGap is the shortest loss that is noted. A decoder conceals less.
	minAudioGap = 100 * time.Millisecond
	// dropInterval is the shortest distance between the frames that are dropped from speech which is behind its time.
	dropInterval = time.Second
	// maxDrift is how far contiguous audio may move from its time before a frame is inserted or dropped.
	maxDrift = 20 * time.Millisecond
)

// audioPacket is an Opus packet with its place on the capture's clock.
type audioPacket struct {
	at, length time.Duration
	data       []byte
	level      uint8 // as in frames.Packet
}

// audioTrack places the packets of one input on the capture's clock, without overlaps.
type audioTrack struct {
	*frames.Receiver
	reception
	onGap   frames.GapFunc
	packets []audioPacket // not yet written

	ts       uint32        // of the previous packet
	at       time.Duration // likewise
	end      time.Duration // of the last packet that was kept
	failed   bool          // an invalid packet has been noted
	nextDrop time.Duration

	encoder *gopus.Encoder // for G.711 and G.722
	codec   string         // of the encoder's input
	g722    *mix.G722Coder
	pcm     []int16 // samples that do not yet fill a frame
	pcmEnd  uint32  // the timestamp that follows them
}

func newAudioTrack(onGap frames.GapFunc) *audioTrack {
	a := &audioTrack{onGap: onGap, reception: reception{outageFrom: forever}}
	options := frames.Options{Wait: audioWait, WaitPerPacket: audioFrame, LateWindow: lateWindow, ReportWait: forward.MaxReportWait}
	a.Receiver = frames.NewReceiver(options, func(p frames.Packet) {
		a.count(p)
		a.addPacket(p)
	})
	return a
}

// progress returns the time up to which the audio has arrived or is no longer expected.
func (a *audioTrack) progress(now time.Duration) time.Duration {
	switch {
	case a.HasUnplaced():
		return max(min(a.end, now), now-frames.MaxLate-forward.MaxReportWait)
	case a.end > 0:
		return max(min(a.end, now), now-frames.MaxLate)
	}
	return now
}

func (a *audioTrack) addPacket(p frames.Packet) {
	// During DTX, a hole is longer than the lost audio.
	if from := max(a.end, p.Since); min(p.At-from, time.Duration(p.Missing)*audioFrame) >= minAudioGap {
		a.onGap(from, p.At-from, p.Gap)
	}
	if len(p.Payload) == 0 {
		return
	}
	var err error
	switch p.Codec {
	case "opus":
		err = a.addOpus(p)
	case "PCMU", "PCMA", "G722":
		err = a.transcode(p)
	default:
		err = fmt.Errorf("unsupported codec %s", p.Codec)
	}
	if err != nil && !a.failed {
		a.failed = true
		a.onGap(p.At, 0, err)
	}
}

func (a *audioTrack) addOpus(p frames.Packet) error {
	length := opusLength(p.Payload)
	if length == 0 || length > maxOpusPacket {
		return errors.New("damaged Opus packet")
	}
	at := a.at + frames.RTPDuration(p.Timestamp-a.ts, p.Rate)
	if p.Restart || (at-p.At).Abs() > maxDrift {
		at = p.At.Round(audioFrame)
	}
	a.ts, a.at = p.Timestamp, at
	switch {
	case p.At < p.Since-audioFrame || at < 0:
	case at < a.end && (p.Level >= quietLevel || a.end >= a.nextDrop):
		a.nextDrop = a.end + dropInterval
	case a.end > p.Arrived+frames.MaxLate:
		return errors.New("the audio arrives faster than it plays")
	default:
		at = max(at, a.end)
		a.packets = append(a.packets, audioPacket{at: at, length: length, data: p.Payload, level: p.Level})
		a.end = at + length
	}
	return nil
}

// opusLength returns the duration of a packet, or 0 for an invalid one.
func opusLength(packet []byte) time.Duration {
	return time.Duration(opus.PacketDuration2(packet)) * time.Second / opusRate
}

// transcode converts a packet to Opus, because WebM and Ogg cannot hold G.711 or G.722.
func (a *audioTrack) transcode(p frames.Packet) (err error) {
	defer func() {
		if r := recover(); r != nil {
			a.encoder, err = nil, fmt.Errorf("the Opus encoder failed: %v", r)
		}
	}()
	scale := 1 // samples per unit of the RTP clock
	if p.Codec == "G722" {
		scale = 2
	}
	n := scale * p.Rate / int(time.Second/audioFrame)
	if a.encoder == nil || a.codec != p.Codec {
		e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: scale * p.Rate, Channels: 1, Application: gopus.ApplicationVoIP})
		if err != nil {
			return err
		}
		if err := errors.Join(e.SetFrameSize(n), e.SetBitrate(transcodedBitrate), e.SetComplexity(5)); err != nil {
			return err
		}
		a.encoder, a.codec, a.g722, a.pcm = e, p.Codec, mix.NewG722Coder(), nil
	}
	if p.Restart || p.Gap != nil && p.Timestamp != a.pcmEnd { // telephone events leave a gap only in the sequence numbers
		a.pcm = nil
	}
	a.pcmEnd = p.Timestamp + uint32(len(p.Payload))
	p.Timestamp -= uint32(len(a.pcm) / scale)
	p.At -= frames.RTPDuration(uint32(len(a.pcm)/scale), p.Rate)
	a.appendSamples(p)
	for ; len(a.pcm) >= n && err == nil; a.pcm = a.pcm[n:] {
		if p.Payload, err = a.encoder.EncodeInt16Slice(a.pcm[:n]); err == nil {
			err = a.addOpus(p)
		}
		p.Timestamp, p.At = p.Timestamp+uint32(n/scale), p.At+audioFrame
	}
	return err
}

// appendSamples decodes a packet into a.pcm.
func (a *audioTrack) appendSamples(p frames.Packet) {
	expand := g711.DecodeUlawFrame
	switch p.Codec {
	case "G722":
		a.pcm = a.g722.Decode(a.pcm, p.Payload)
		return
	case "PCMA":
		expand = g711.DecodeAlawFrame
	}
	for _, b := range p.Payload {
		a.pcm = append(a.pcm, expand(b))
	}
}
