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

// monoDecoder avoids a fault of gopus 0.1.1, whose mono decoder conceals an octave too low after a stereo packet of the
// hybrid mode. It requests the FEC data of an empty mono packet instead, for which gopus conceals only the mid channel,
// as libopus does. Decoding in stereo would cost more CPU time, and conceal CELT differently.
type monoDecoder struct {
	opusDecoder
	last  [1]byte   // the TOC byte of the last packet
	frame []float32 // 20 ms
}

// The fields of a TOC byte (RFC 6716, 3.1).
const (
	tocBandwidth = 0xf0 // in the hybrid mode; it includes the mode
	toc20ms      = 0x08 // likewise; otherwise 10 ms
)

func newOpusDecoder(rate int) (decoder, error) {
	d, err := gopus.NewDecoder(gopus.DefaultDecoderConfig(rate, 1))
	return &monoDecoder{opusDecoder: opusDecoder{d, 1}, frame: make([]float32, rate*frameTicks/clockRate)}, err
}

func (m *monoDecoder) decode(payload []byte, pcm []float32) error {
	copy(m.last[:], payload)
	return m.opusDecoder.decode(payload, pcm)
}

func (m *monoDecoder) conceal(next []byte, pcm []float32) error {
	if len(next) > 0 && gopus.PacketHasLBRR(next) {
		copy(m.last[:], next)
		return m.opusDecoder.conceal(next, pcm)
	}
	toc := gopus.ParseTOC(m.last[0])
	if toc.Mode != gopus.ModeHybrid || !toc.Stereo {
		return m.opusDecoder.conceal(nil, pcm)
	}
	for len(pcm) > 0 {
		empty, frame := [1]byte{m.last[0] & tocBandwidth}, m.frame[:len(m.frame)/2]
		if len(pcm) > len(frame) {
			empty[0], frame = empty[0]|toc20ms, m.frame
		}
		if _, err := m.d.DecodeWithFEC(empty[:], frame, true); err != nil {
			return err
		}
		pcm = pcm[copy(pcm, frame):]
	}
	return nil
}

func (m *monoDecoder) reset() {
	m.opusDecoder.reset()
	m.last[0] = 0
}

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
