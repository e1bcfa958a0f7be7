package capture

import (
	"errors"
	"fmt"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/thesyncim/gopus"
	"github.com/zaf/g711"
)

const (
	opusRate    = 48000
	g711Bitrate = 24000 // after transcoding
	// audioFrame is the duration of a frame of silence and of transcoded G.711.
	audioFrame = 20 * time.Millisecond
	// maxOpusPacket is the longest duration of a packet (RFC 6716, 3.2.5).
	maxOpusPacket = 120 * time.Millisecond
	// audioWait and maxAudioLag add up to less than delay, so that audio is never too late for its file.
	audioWait   = 400 * time.Millisecond
	maxAudioLag = 900 * time.Millisecond
	// maxDrift is how far contiguous audio may move from its time before a frame is inserted or dropped.
	maxDrift = 20 * time.Millisecond
)

// audioPacket is an Opus packet with its place on the capture's clock.
type audioPacket struct {
	at, length time.Duration
	data       []byte
}

// audioTrack places the packets of one input on the capture's clock, without overlaps.
type audioTrack struct {
	in      *input
	onError func(at time.Duration, reason error)
	order   reorderer
	clock   trackClock
	packets []audioPacket // not yet written

	ts     uint32        // of the previous packet
	at     time.Duration // likewise
	end    time.Duration // of the last packet that was kept
	failed bool          // onError has been called

	encoder *gopus.Encoder // for G.711
	pcm     []int16        // G.711 samples that do not yet fill a frame
}

func newAudioTrack(onError func(time.Duration, error)) *audioTrack {
	a := &audioTrack{onError: onError, clock: trackClock{maxLag: maxAudioLag}}
	a.order = reorderer{wait: audioWait, emit: a.addPacket}
	return a
}

func (a *audioTrack) addPacket(p packet, gap bool) {
	if len(p.payload) == 0 {
		return
	}
	var err error
	switch p.codec {
	case "opus":
		err = a.addOpus(p)
	case "PCMU", "PCMA":
		err = a.addG711(p, gap)
	default:
		err = fmt.Errorf("unsupported codec %s", p.codec)
	}
	if err != nil && !a.failed {
		a.failed = true
		a.onError(p.arrived, err)
	}
}

func (a *audioTrack) addOpus(p packet) error {
	length := time.Duration(opus.PacketDuration2(p.payload)) * time.Second / opusRate
	if length == 0 || length > maxOpusPacket {
		return errors.New("damaged Opus packet")
	}
	started := a.clock.started
	target := a.clock.timeOf(&p)
	at := a.at + rtpDuration(p.ts-a.ts, p.rate)
	if !started || (at-target).Abs() > maxDrift {
		at = target.Round(audioFrame)
	}
	a.ts, a.at = p.ts, at
	if at >= a.end && at >= p.since-maxHistory {
		a.packets = append(a.packets, audioPacket{at: at, length: length, data: p.payload})
		a.end = at + length
	}
	return nil
}

// addG711 transcodes a packet to Opus, because WebM and Ogg cannot hold G.711.
func (a *audioTrack) addG711(p packet, gap bool) (err error) {
	defer func() {
		if r := recover(); r != nil {
			a.encoder, err = nil, fmt.Errorf("the Opus encoder failed: %v", r)
		}
	}()
	n := p.rate / int(time.Second/audioFrame)
	if a.encoder == nil {
		e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: p.rate, Channels: 1, Application: gopus.ApplicationVoIP})
		if err != nil {
			return err
		}
		if err := errors.Join(e.SetFrameSize(n), e.SetBitrate(g711Bitrate), e.SetComplexity(5)); err != nil {
			return err
		}
		a.encoder = e
	}
	if gap {
		a.pcm = nil
	}
	p.ts -= uint32(len(a.pcm))
	p.sampled -= rtpDuration(uint32(len(a.pcm)), p.rate)
	expand := g711.DecodeUlawFrame
	if p.codec == "PCMA" {
		expand = g711.DecodeAlawFrame
	}
	for _, b := range p.payload {
		a.pcm = append(a.pcm, expand(b))
	}
	for ; len(a.pcm) >= n && err == nil; a.pcm = a.pcm[n:] {
		if p.payload, err = a.encoder.EncodeInt16Slice(a.pcm[:n]); err == nil {
			err = a.addOpus(p)
		}
		p.ts, p.sampled = p.ts+uint32(n), p.sampled+audioFrame
	}
	return err
}
