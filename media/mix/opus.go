package mix

import (
	"errors"

	"github.com/thesyncim/gopus"
)

const (
	// maxDTXPayload is the size up to which an Opus packet has no audio.
	maxDTXPayload = 2
	maxOpusTicks  = 120 * millisecond
	// mixComplexity trades the encoder's quality for CPU time, from 0 to 10.
	mixComplexity = 5
)

// opusDuration returns the duration that a packet declares (RFC 6716, 3.1), or 0 if it is invalid.
func opusDuration(payload []byte) int64 {
	if len(payload) == 0 {
		return 0
	}
	toc, frames := gopus.ParseTOC(payload[0]), 2
	switch {
	case toc.FrameCode == 0:
		frames = 1
	case toc.FrameCode == 3 && len(payload) < 2:
		return 0
	case toc.FrameCode == 3:
		frames = int(payload[1] & 0x3f)
	}
	if d := int64(frames * toc.FrameSize); d <= maxOpusTicks {
		return d
	}
	return 0
}

type opusDecoder struct {
	d        *gopus.Decoder
	channels int
}

func newOpusDecoder(rate int) (decoder, error) {
	d, err := gopus.NewDecoder(gopus.DefaultDecoderConfig(rate, 1))
	return opusDecoder{d, 1}, err
}

func (o opusDecoder) decode(payload []byte, pcm []float32) error {
	n, err := o.d.Decode(payload, pcm)
	clear(pcm[n*o.channels:])
	return err
}

func (o opusDecoder) conceal(next []byte, pcm []float32) error {
	if len(next) == 0 || !gopus.PacketHasLBRR(next) {
		return o.decode(nil, pcm)
	}
	n, err := o.d.DecodeWithFEC(next, pcm, true)
	clear(pcm[n*o.channels:])
	return err
}

func (o opusDecoder) reset() { o.d.Reset() }

type opusEncoder struct{ e *gopus.Encoder }

func newOpusEncoder(rate, bitrate, complexity int) (encoder, error) {
	e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: rate, Channels: 1, Application: gopus.ApplicationVoIP})
	if err != nil {
		return nil, err
	}
	return opusEncoder{e}, errors.Join(e.SetFrameSize(rate*frameTicks/clockRate), e.SetBitrate(bitrate), e.SetComplexity(complexity))
}

func (o opusEncoder) encode(pcm []float32, payload []byte) (int, error) {
	return o.e.Encode(pcm, payload)
}

func (o opusEncoder) reset() { o.e.Reset() }
