package mix

import (
	"errors"

	"github.com/thesyncim/gopus"
)

const (
	// stereoHold is the number of frames that are still encoded as stereo after the channels last differed.
	stereoHold = 250
	// minDifference is the mean square from which the difference of the channels counts: -60 dBov.
	minDifference = 1e-6
)

// enableStereo makes a new mixer work with interleaved samples of two channels.
func (m *Mixer) enableStereo() {
	m.channels, m.size, m.scratch = 2, 2*m.size, make([]float32, 2*len(m.scratch))
	m.out = newOutput(m.size)
	m.decoders.create = func() (decoder, error) {
		d, err := gopus.NewDecoder(gopus.DefaultDecoderConfig(clockRate, 2))
		return opusDecoder{d, 2}, err
	}
	m.encoders.create = func() (encoder, error) {
		e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: clockRate, Channels: 2, Application: gopus.ApplicationVoIP})
		if err != nil {
			return nil, err
		}
		return &stereoEncoder{e: e, bitrate: m.cfg.Bitrate}, errors.Join(e.SetFrameSize(frameTicks), e.SetComplexity(mixComplexity))
	}
}

// samples returns the number of values that a duration has in all channels.
func (m *Mixer) samples(ticks int64) int64 { return ticks / m.step * m.channels }

// ticks is the inverse of samples.
func (m *Mixer) ticks(samples int64) int64 { return samples / m.channels * m.step }

// stereoEncoder writes mono packets while both channels are equal, which halves the size of a meeting's audio.
type stereoEncoder struct {
	e        *gopus.Encoder
	bitrate  int // per channel
	channels int // of the previous packet
	hold     int // frames
}

func (s *stereoEncoder) encode(pcm []float32, payload []byte) (int, error) {
	var difference float32
	for i := 0; i < len(pcm); i += 2 {
		d := pcm[i] - pcm[i+1]
		difference += d * d
	}
	if s.hold = max(s.hold-1, 0); difference > minDifference*frameTicks {
		s.hold = stereoHold
	}
	if channels := 1 + min(s.hold, 1); channels != s.channels {
		s.channels = channels
		if err := errors.Join(s.e.SetForceChannels(channels), s.e.SetBitrate(min(channels*s.bitrate, 510_000))); err != nil {
			return 0, err
		}
	}
	return s.e.Encode(pcm, payload)
}

func (s *stereoEncoder) reset() {
	s.e.Reset()
	s.channels, s.hold = 0, 0
}

// upmixer copies the output of a mono decoder to two channels.
type upmixer struct{ decoder }

func (u upmixer) decode(payload []byte, pcm []float32) error {
	defer duplicateSamples(pcm)
	return u.decoder.decode(payload, pcm[:len(pcm)/2])
}

func (u upmixer) conceal(next []byte, pcm []float32) error {
	defer duplicateSamples(pcm)
	return u.decoder.conceal(next, pcm[:len(pcm)/2])
}

// duplicateSamples spreads the first half of pcm over all of it.
func duplicateSamples(pcm []float32) {
	for i := len(pcm) - 1; i > 0; i-- {
		pcm[i] = pcm[i/2]
	}
}
