package history

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"time"
)

// MaxSamples is the length of the longest series. A stored record then fits into one page of SQLite.
const MaxSamples = 120

// A Series is the timeline of a record. Sample i starts i*Step seconds after Record.Joined. Step doubles whenever the
// series would exceed MaxSamples. The binary form is the stored form.
type Series struct {
	Step    int      `json:"step_seconds"`
	Samples []Sample `json:"samples"`
}

// A Sample covers one step of a series. Bitrates are means. The other values are those of the worst measurement, so
// that a short burst stays visible in a long call. Up is from the participant to its node.
type Sample struct {
	UpKbps      uint32 `json:"up_kbps"`
	DownKbps    uint32 `json:"down_kbps"`
	UpLoss      uint32 `json:"up_loss_percent"`    // before retransmission
	DownLoss    uint32 `json:"down_loss_percent"`  // without the packets that never reached the node
	RelayLoss   uint32 `json:"relay_loss_percent"` // between nodes, on the tracks that the participant receives
	RoundTrip   uint32 `json:"round_trip_ms"`      // 0: unknown
	PausedVideo uint32 `json:"paused_video"`       // tracks that were not sent for lack of bandwidth
	Load        uint32 `json:"load_percent"`       // of the node
	Cause       Cause  `json:"cause,omitempty"`    // empty: not impaired
}

func (s *Series) duration() time.Duration { return time.Duration(len(s.Samples)*s.Step) * time.Second }

// coarsen doubles the step of a series with an even number of samples.
func (s *Series) coarsen() {
	half := len(s.Samples) / 2
	for i := range half {
		s.Samples[i] = s.Samples[2*i]
		s.Samples[i].merge(s.Samples[2*i+1], 0.5)
	}
	s.Step, s.Samples = 2*s.Step, s.Samples[:half]
}

// merge extends a sample by the next one, which covers the given share of their combined time.
func (s *Sample) merge(next Sample, share float64) {
	mean := func(a, b uint32) uint32 { return uint32(math.RoundToEven(float64(a)*(1-share) + float64(b)*share)) }
	*s = Sample{
		UpKbps: mean(s.UpKbps, next.UpKbps), DownKbps: mean(s.DownKbps, next.DownKbps),
		UpLoss: max(s.UpLoss, next.UpLoss), DownLoss: max(s.DownLoss, next.DownLoss), RelayLoss: max(s.RelayLoss, next.RelayLoss),
		RoundTrip: max(s.RoundTrip, next.RoundTrip), PausedVideo: max(s.PausedVideo, next.PausedVideo), Load: max(s.Load, next.Load),
		Cause: cmp.Or(s.Cause, next.Cause),
	}
}

// values lists the numbers in their stored order.
func (s *Sample) values() [8]*uint32 {
	return [...]*uint32{&s.UpKbps, &s.DownKbps, &s.UpLoss, &s.DownLoss, &s.RelayLoss, &s.RoundTrip, &s.PausedVideo, &s.Load}
}

const seriesVersion = 1

var errCorruptSeries = errors.New("cannot decode a series of the call history: the data is corrupt or from a newer version")

// MarshalBinary implements encoding.BinaryMarshaler. It never fails.
func (s Series) MarshalBinary() ([]byte, error) {
	b := append(make([]byte, 0, 4+12*len(s.Samples)), seriesVersion)
	b = binary.AppendUvarint(b, uint64(s.Step))
	for i := range s.Samples {
		b = append(b, byte(max(0, slices.Index(causes[:], s.Samples[i].Cause))))
		for _, v := range s.Samples[i].values() {
			b = binary.AppendUvarint(b, uint64(*v))
		}
	}
	return b, nil
}

// UnmarshalBinary implements encoding.BinaryUnmarshaler.
func (s *Series) UnmarshalBinary(b []byte) error {
	valid := true
	next := func() uint32 {
		v, n := binary.Uvarint(b)
		valid, b = valid && n > 0, b[max(n, 0):]
		return uint32(v)
	}
	if next() != seriesVersion {
		return errCorruptSeries
	}
	*s = Series{Step: int(next())}
	for valid && len(b) > 0 {
		var sample Sample
		if i := next(); i > 0 && i < uint32(len(causes)) {
			sample.Cause = causes[i]
		}
		for _, v := range sample.values() {
			*v = next()
		}
		s.Samples = append(s.Samples, sample)
	}
	if !valid {
		return errCorruptSeries
	}
	return nil
}
