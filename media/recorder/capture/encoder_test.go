package capture

import (
	"math"
	"testing"
)

func TestInvalidEncoderOptions(t *testing.T) {
	for _, o := range []EncoderOptions{
		{VideoBitrate: 3_000_000}, {VideoBitrate: -1}, {KeyFrameSeconds: math.NaN()}, {Profile: "-y"}, {AudioBitrate: 128_000}, {SampleRate: 44},
	} {
		if (ComposeOptions{Encoder: o}).Validate() == nil {
			t.Errorf("%+v is accepted", o)
		}
	}
}
