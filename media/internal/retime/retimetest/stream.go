// Package retimetest generates RTP streams of a steady tone with faulty timestamps, and measures the decoded result.
package retimetest

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/thesyncim/gopus"
	"github.com/zaf/g711"

	"dragoman/media/mix"
)

const (
	ms = time.Millisecond
	// Length is the duration of a stream.
	Length = 11 * time.Second
	// Settled is the time from which a stream has pauses and losses.
	Settled = 5 * time.Second

	// The tone's period divides no packet length, so every cut breaks its phase. Narrowband Opus, libopus included,
	// distorts some other frequencies.
	frequency = 1613
	amplitude = 0.25
)

// Reports is a kind of sender reports.
type Reports int

// The kinds of sender reports.
const (
	NoReports       Reports = iota
	MatchingReports         // they run at the rate of the timestamps
	NominalReports          // they run at the codec's rate
)

// Sender describes a stream.
type Sender struct {
	Seed          uint64
	Codec         mix.Codec
	Lengths       []time.Duration // each packet has one of them
	Rate          float64         // of the timestamps, as a multiple of the right one
	Jitter        time.Duration   // the largest error of a timestamp
	ArrivalJitter time.Duration   // the largest delay; it may reorder packets
	Pauses        bool
	Losses        bool
	Events        bool // packets without audio use some sequence numbers
	Reports       Reports
}

// NewSender chooses a sender by a seed.
func NewSender(seed uint64) Sender {
	r := rand.New(rand.NewPCG(seed, 1))
	s := Sender{
		Seed: seed, Codec: pick(r, mix.Opus, mix.Opus, mix.G722, mix.PCMU, mix.PCMA),
		Lengths:       pick(r, []time.Duration{10 * ms}, []time.Duration{20 * ms}, []time.Duration{20 * ms}, []time.Duration{40 * ms}, []time.Duration{60 * ms}),
		Rate:          pick(r, 1, 1, 1, 1.002, 1.0/6, 0.5, 44100.0/48000, 48000.0/44100, 1.875, 2, 6),
		Jitter:        pick(r, 0, 0, ms/8, ms, 2*ms),
		ArrivalJitter: pick(r, 0, 5*ms, 25*ms),
		Pauses:        r.IntN(2) == 0, Losses: r.IntN(3) == 0, Events: r.IntN(4) == 0, Reports: Reports(r.IntN(3)),
	}
	switch r.IntN(8) {
	case 0:
		s.Lengths = []time.Duration{10 * ms, 20 * ms, 40 * ms}
	case 1:
		s.Lengths = []time.Duration{120 * ms}
	}
	return s
}

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// String lists the fields.
func (s Sender) String() string {
	type fields Sender
	return fmt.Sprintf("%+v", fields(s))
}

// ClockRate returns the right rate of the timestamps, in Hz.
func (s Sender) ClockRate() int {
	if s.Codec == mix.Opus {
		return 48000
	}
	return 8000
}

// HasWrongRate reports whether the error of the rate is more than the drift of a clock.
func (s Sender) HasWrongRate() bool { return math.Abs(s.Rate-1) > 0.01 }

// timestamp returns the timestamp of a time at a multiple of the right rate. It wraps early in each stream.
func (s Sender) timestamp(at time.Duration, rate float64) uint32 {
	return uint32(int64(math.Round(at.Seconds()*rate*float64(s.ClockRate())))) - 5000
}

// ReportAt returns the RTP timestamp of a sender report.
func (s Sender) ReportAt(at time.Duration) uint32 {
	if s.Reports == NominalReports && s.HasWrongRate() {
		return s.timestamp(at, 1)
	}
	return s.timestamp(at, s.Rate)
}

// Packet is a generated packet. Its times count from the start of the stream.
type Packet struct {
	mix.Packet
	Exact            uint32 // the timestamp without errors
	Sampled, Arrives time.Duration
}

// Generate returns the packets in the order of their arrival.
func (s Sender) Generate(tb testing.TB) (packets []Packet) {
	tb.Helper()
	r, encode := rand.New(rand.NewPCG(s.Seed, 2)), s.newEncoder(tb)
	seq, nextGap := uint16(65500), Settled+500*ms
	for at := time.Duration(0); at < Length; seq++ {
		length, lost := pick(r, s.Lengths...), false
		if at >= nextGap && at < Length-time.Second {
			if s.Pauses && r.IntN(3) > 0 {
				at += pick(r, length, length, 200*ms, 400*ms)
			} else {
				lost = s.Losses
			}
			nextGap = at + 700*ms
		}
		if s.Events && r.IntN(20) == 0 {
			seq++
		}
		jitter := time.Duration(r.Int64N(int64(2*s.Jitter+1))) - s.Jitter
		p := Packet{
			Packet: mix.Packet{Codec: s.Codec, Seq: seq, Timestamp: s.timestamp(at+jitter, s.Rate), Payload: encode(at, length)},
			Exact:  s.timestamp(at, 1), Sampled: at, Arrives: at + length + time.Duration(r.Int64N(int64(s.ArrivalJitter+1))),
		}
		if at += length; !lost {
			packets = append(packets, p)
		}
	}
	slices.SortStableFunc(packets, func(a, b Packet) int { return cmp.Compare(a.Arrives, b.Arrives) })
	return packets
}

// Exact returns the packets with exact timestamps.
func Exact(packets []Packet) []Packet {
	packets = slices.Clone(packets)
	for i := range packets {
		packets[i].Timestamp = packets[i].Exact
	}
	return packets
}

// newEncoder returns a function that encodes a part of the tone.
func (s Sender) newEncoder(tb testing.TB) func(at, length time.Duration) []byte {
	tb.Helper()
	rate, g722 := min(s.Codec.SampleRate(), 16000), mix.NewG722Coder()
	opus, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: rate, Channels: 1, Application: gopus.ApplicationLowDelay})
	if err == nil {
		err = cmp.Or(opus.SetBitrate(48000), opus.SetComplexity(0))
	}
	return func(at, length time.Duration) (payload []byte) {
		pcm := make([]int16, int(length/ms)*rate/1000)
		for i := range pcm {
			pcm[i] = int16(amplitude * math.MaxInt16 * math.Sin(2*math.Pi*frequency*(at.Seconds()+float64(i)/float64(rate))))
		}
		switch s.Codec {
		case mix.Opus:
			if err = cmp.Or(err, opus.SetFrameSize(len(pcm))); err == nil {
				payload, err = opus.EncodeInt16Slice(pcm)
			}
		case mix.G722:
			payload = g722.Encode(nil, pcm)
		default:
			compress := map[mix.Codec]func(int16) uint8{mix.PCMU: g711.EncodeUlawFrame, mix.PCMA: g711.EncodeAlawFrame}[s.Codec]
			for _, v := range pcm {
				payload = append(payload, compress(v))
			}
		}
		if err != nil {
			tb.Fatal(err)
		}
		return payload
	}
}
