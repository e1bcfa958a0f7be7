package mix

import (
	"errors"

	"github.com/thesyncim/gopus"
)

const (
	// stereoHold is the number of frames that are still encoded as stereo after the channels last differed.
	stereoHold = 250
	// minDifference is the mean square from which the difference of the channels counts: -60 dBov.
	minDifference  = 1e-6
	channelBitrate = 48000
)

func newStereoDecoder() (decoder, error) {
	d, err := gopus.NewDecoder(gopus.DefaultDecoderConfig(clockRate, 2))
	return opusDecoder{d, 2}, err
}

func newStereoEncoder() (encoder, error) {
	e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: clockRate, Channels: 2, Application: gopus.ApplicationVoIP})
	if err != nil {
		return nil, err
	}
	// In the hybrid mode, a stereo encoder of gopus 0.1.1 writes mono packets whose high band decodes to silence or loud noise.
	return &stereoEncoder{e: e}, errors.Join(e.SetMode(gopus.EncoderModeCELT), e.SetFrameSize(frameTicks), e.SetComplexity(mixComplexity))
}

// stereoEncoder writes mono packets while both channels are equal, which halves the size of a meeting's audio.
type stereoEncoder struct {
	e        *gopus.Encoder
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
		if err := errors.Join(s.e.SetForceChannels(channels), s.e.SetBitrate(channels*channelBitrate)); err != nil {
			return 0, err
		}
	}
	return s.e.Encode(pcm, payload)
}

func (s *stereoEncoder) reset() {
	s.e.Reset()
	s.channels, s.hold = 0, 0
}
