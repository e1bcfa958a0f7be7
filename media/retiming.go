package media

import (
	"log/slog"

	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/mix"
)

// retiming returns the timestamp correction for a layer of the receiver.
func (in *receiver) retiming(f *codec.Format) forward.Retiming {
	if in.kind != audio || in.flow.rateWarning == nil {
		return forward.Retiming{}
	}
	c := mix.CodecOf(f.PT)
	return forward.Retiming{
		Length: func(payload []byte) int {
			if in.encrypted.Load() { // the frame count of Opus cannot be read
				return 0
			}
			return c.Length(payload)
		},
		OnWrongRate: func(measured int) { in.flow.rateWarning(f.Rate, measured) },
	}
}

// newRateWarning returns a function that logs a sender's wrong clock rate once. Its calls must not be concurrent.
func newRateWarning(log *slog.Logger) func(expected, measured int) {
	warned := false
	return func(expected, measured int) {
		if !warned {
			warned = true
			log.Warn("audio timestamps have a wrong clock rate and are corrected; update or reconfigure the sender",
				"expected_hz", expected, "measured_hz", measured)
		}
	}
}
