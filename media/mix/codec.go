package mix

import (
	"errors"
	"fmt"
)

// Codec is an audio encoding.
type Codec uint8

// The codecs.
const (
	Opus Codec = iota
	PCMU
	PCMA
	G722
	PCM         // no encoding; only for listeners
	Unsupported // an input counts such packets as invalid
)

const (
	narrowRate = 8000
	wideRate   = 16000
	// maxPacketTicks is the duration of the longest packet: 120 ms of Opus, or maxPayload bytes of G.711.
	maxPacketTicks = maxPayload * clockRate / narrowRate
)

var errPanic = errors.New("the codec panicked")

// CodecOf returns the codec of a static RTP payload type (RFC 3551, 6), and Opus for every dynamic one.
func CodecOf(payloadType uint8) Codec {
	switch {
	case payloadType == 0:
		return PCMU
	case payloadType == 8:
		return PCMA
	case payloadType == 9:
		return G722
	case payloadType >= 96:
		return Opus
	}
	return Unsupported
}

func (c Codec) isG711() bool { return c == PCMU || c == PCMA }

// isWave reports whether the codec has one byte for each unit of an RTP clock of 8 kHz.
func (c Codec) isWave() bool { return c.isG711() || c == G722 }

// SampleRate returns the rate of the codec's audio in Hz. For G.722 that is twice the RTP clock (RFC 3551, 4.5.2).
func (c Codec) SampleRate() int {
	switch {
	case c.isG711():
		return narrowRate
	case c == G722:
		return wideRate
	}
	return clockRate
}

// ticksPerUnit returns the duration of one unit of the codec's RTP timestamps.
func (c Codec) ticksPerUnit() int64 {
	if c.isWave() {
		return clockRate / narrowRate
	}
	return 1
}

// duration returns the duration of a payload, or 0 if it is invalid.
func (c Codec) duration(payload []byte) int64 {
	switch {
	case c == Opus:
		return opusDuration(payload)
	case c.isWave():
		return int64(len(payload)) * c.ticksPerUnit()
	}
	return 0
}

// Length returns the duration of a payload in units of the codec's RTP timestamps, or 0 if it is invalid.
func (c Codec) Length(payload []byte) int { return int(c.duration(payload) / c.ticksPerUnit()) }

// decoder decodes one stream. Both methods fill all of pcm.
type decoder interface {
	decode(payload []byte, pcm []float32) error
	// conceal replaces lost audio. next is the packet that follows a single lost one, or nil.
	conceal(next []byte, pcm []float32) error
	reset()
}

// encoder encodes one stream.
type encoder interface {
	encode(pcm []float32, payload []byte) (int, error)
	reset()
}

// recoverCodec turns a panic into errPanic. Decoders read untrusted data, and a fault must affect only one stream.
func recoverCodec(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("%w: %v", errPanic, r)
	}
}

func decodePacket(d decoder, payload []byte, pcm []float32) (err error) {
	defer recoverCodec(&err)
	return d.decode(payload, pcm)
}

func concealLoss(d decoder, next []byte, pcm []float32) (err error) {
	defer recoverCodec(&err)
	return d.conceal(next, pcm)
}

func encodeFrame(e encoder, pcm []float32, payload []byte) (n int, err error) {
	defer recoverCodec(&err)
	return e.encode(pcm, payload)
}

// pool reuses Opus decoders and encoders, which take 260 and 384 KiB.
type pool[T interface{ reset() }] struct {
	create func() (T, error)
	free   []T
}

// maxPooled is the number of unused codecs that a pool stores.
const maxPooled = 4

func (p *pool[T]) get() (c T, err error) {
	defer recoverCodec(&err)
	n := len(p.free)
	if n == 0 {
		return p.create()
	}
	c, p.free = p.free[n-1], p.free[:n-1]
	c.reset()
	return c, nil
}

func (p *pool[T]) put(c T) {
	if len(p.free) < maxPooled {
		p.free = append(p.free, c)
	}
}
