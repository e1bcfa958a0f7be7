package capture

import (
	"errors"
	"fmt"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/thesyncim/gopus"
	"github.com/zaf/g711"

	"dragoman/media/forward"
	"dragoman/media/mix"
)

const (
	opusRate          = 48000
	transcodedBitrate = 24000
	// audioFrame is the duration of a frame of silence and of transcoded audio.
	audioFrame = 20 * time.Millisecond
	// maxOpusPacket is the longest duration of a packet (RFC 6716, 3.2.5).
	maxOpusPacket = 120 * time.Millisecond
	// audioWait is how long a missing audio packet may take.
	audioWait = 400 * time.Millisecond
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
	level      uint8 // as in packet
}

// audioTrack places the packets of one input on the capture's clock, without overlaps.
type audioTrack struct {
	receiver
	onGap   gapFunc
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

func newAudioTrack(onGap gapFunc) *audioTrack {
	a := &audioTrack{onGap: onGap}
	a.init(audioWait, a.addPacket)
	a.order.perPacket = audioFrame
	return a
}

// progress returns the time up to which the audio has arrived or is no longer expected.
func (a *audioTrack) progress(now time.Duration) time.Duration {
	switch {
	case len(a.clock.held) > 0:
		return max(min(a.end, now), now-maxLate-forward.MaxReportWait)
	case a.end > 0:
		return max(min(a.end, now), now-maxLate)
	}
	return now
}

func (a *audioTrack) addPacket(p packet) {
	// During DTX, a hole is longer than the lost audio.
	if from := max(a.end, p.since); min(p.at-from, time.Duration(p.missing)*audioFrame) >= minAudioGap {
		a.onGap(from, p.at-from, p.gap)
	}
	if len(p.payload) == 0 {
		return
	}
	var err error
	switch p.codec {
	case "opus":
		err = a.addOpus(p)
	case "PCMU", "PCMA", "G722":
		err = a.transcode(p)
	default:
		err = fmt.Errorf("unsupported codec %s", p.codec)
	}
	if err != nil && !a.failed {
		a.failed = true
		a.onGap(p.at, 0, err)
	}
}

func (a *audioTrack) addOpus(p packet) error {
	length := opusLength(p.payload)
	if length == 0 || length > maxOpusPacket {
		return errors.New("damaged Opus packet")
	}
	at := a.at + rtpDuration(p.ts-a.ts, p.rate)
	if p.restart || (at-p.at).Abs() > maxDrift {
		at = p.at.Round(audioFrame)
	}
	a.ts, a.at = p.ts, at
	switch {
	case p.at < p.since-audioFrame || at < 0:
	case at < a.end && (p.level >= quietLevel || a.end >= a.nextDrop):
		a.nextDrop = a.end + dropInterval
	case a.end > p.arrived+maxLate:
		return errors.New("the audio arrives faster than it plays")
	default:
		at = max(at, a.end)
		a.packets = append(a.packets, audioPacket{at: at, length: length, data: p.payload, level: p.level})
		a.end = at + length
	}
	return nil
}

// opusLength returns the duration of a packet, or 0 for an invalid one.
func opusLength(packet []byte) time.Duration {
	return time.Duration(opus.PacketDuration2(packet)) * time.Second / opusRate
}

// transcode converts a packet to Opus, because WebM and Ogg cannot hold G.711 or G.722.
func (a *audioTrack) transcode(p packet) (err error) {
	defer func() {
		if r := recover(); r != nil {
			a.encoder, err = nil, fmt.Errorf("the Opus encoder failed: %v", r)
		}
	}()
	scale := 1 // samples per unit of the RTP clock
	if p.codec == "G722" {
		scale = 2
	}
	n := scale * p.rate / int(time.Second/audioFrame)
	if a.encoder == nil || a.codec != p.codec {
		e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: scale * p.rate, Channels: 1, Application: gopus.ApplicationVoIP})
		if err != nil {
			return err
		}
		if err := errors.Join(e.SetFrameSize(n), e.SetBitrate(transcodedBitrate), e.SetComplexity(5)); err != nil {
			return err
		}
		a.encoder, a.codec, a.g722, a.pcm = e, p.codec, mix.NewG722Coder(), nil
	}
	if p.restart || p.gap != nil && p.ts != a.pcmEnd { // telephone events leave a gap only in the sequence numbers
		a.pcm = nil
	}
	a.pcmEnd = p.ts + uint32(len(p.payload))
	p.ts -= uint32(len(a.pcm) / scale)
	p.at -= rtpDuration(uint32(len(a.pcm)/scale), p.rate)
	a.appendSamples(p)
	for ; len(a.pcm) >= n && err == nil; a.pcm = a.pcm[n:] {
		if p.payload, err = a.encoder.EncodeInt16Slice(a.pcm[:n]); err == nil {
			err = a.addOpus(p)
		}
		p.ts, p.at = p.ts+uint32(n/scale), p.at+audioFrame
	}
	return err
}

// appendSamples decodes a packet into a.pcm.
func (a *audioTrack) appendSamples(p packet) {
	expand := g711.DecodeUlawFrame
	switch p.codec {
	case "G722":
		a.pcm = a.g722.Decode(a.pcm, p.payload)
		return
	case "PCMA":
		expand = g711.DecodeAlawFrame
	}
	for _, b := range p.payload {
		a.pcm = append(a.pcm, expand(b))
	}
}
