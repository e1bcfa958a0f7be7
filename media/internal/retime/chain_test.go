package retime_test

import (
	"bytes"
	"encoding/binary"
	"flag"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/media/forward"
	"dragoman/media/internal/retime/retimetest"
	"dragoman/media/mix"
)

var seeds = flag.Uint64("seeds", 16, "the number of generated senders whose audio is decoded")

const ms = time.Millisecond

// chain is the way of a stream through a node: a transcoder if it is a call, a layer, and a subscription.
type chain struct {
	transcoder *mix.Transcoder
	layer      *forward.Layer
	down       *forward.Down
	start      time.Time
	warnings   []int // the measured rates
	write      func(*forward.Packet)
}

func (*chain) RequestKey(*forward.Layer)             {}
func (*chain) Began(*forward.Source, *forward.Layer) {}

func (c *chain) Write(p *forward.Packet) error {
	c.write(p)
	return nil
}

func (c *chain) now() int64 { return int64(time.Hour + time.Since(c.start)) }

func newChain(s retimetest.Sender, isCall bool) *chain {
	c := &chain{start: time.Now()}
	spec := forward.Spec{Codec: forward.Sound, Rate: s.ClockRate(), Retiming: forward.Retiming{
		Length: s.Codec.Length, OnWrongRate: func(measured int) { c.warnings = append(c.warnings, measured) },
	}}
	if isCall {
		c.transcoder = &mix.Transcoder{Write: c.forward, OnWrongRate: func(_, measured int) { c.warnings = append(c.warnings, measured) }}
		spec.Rate, spec.Retiming = 48000, forward.Retiming{}
	}
	source, track := forward.NewSource(c, &forward.Clock{}), forward.NewTrack()
	c.layer = source.Add(spec)
	track.Feed(source, c.now())
	c.down = forward.NewDown(forward.DownConfig{Sound: true, Writer: c})
	c.down.SetFormats(forward.Formats{})
	c.down.SetLive(true)
	track.Add(c.down, c.now())
	return c
}

func (c *chain) forward(p mix.Packet) {
	c.layer.Push(&forward.Header{Seq: p.Seq, TS: p.Timestamp, Payload: p.Payload}, forward.Arrival{At: c.now()})
}

// send sends the packets in virtual time, with a sender report every second.
func (c *chain) send(s retimetest.Sender, packets []retimetest.Packet) {
	var nextReport time.Duration
	for _, p := range packets {
		time.Sleep(p.Arrives - time.Since(c.start)) // virtual time
		if c.transcoder != nil {
			c.transcoder.Push(p.Packet, 1, time.Now())
			continue
		}
		if c.forward(p.Packet); s.Reports != retimetest.NoReports && p.Arrives >= nextReport {
			c.layer.SenderReport(forward.NTPTime(time.Now()), s.ReportAt(p.Arrives), c.now())
			nextReport += time.Second
		}
	}
}

// playMix returns what a listener of a mix hears, and the warnings.
func playMix(t *testing.T, s retimetest.Sender, packets []retimetest.Packet, isCall bool) (pcm []int16, warnings []int) {
	synctest.Test(t, func(t *testing.T) {
		m, err := mix.New(mix.Config{Rate: retimetest.SampleRate})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		if _, err := m.AddListener(mix.ListenerConfig{Codec: mix.PCM, All: true, Write: func(f mix.Frame) { pcm = append(pcm, f.PCM...) }}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Microsecond) // virtual time; no packet coincides with a tick of the mixer
		c, in, codec := newChain(s, isCall), m.AddInput(), s.Codec
		if isCall {
			codec = mix.Opus
		}
		c.write = func(p *forward.Packet) {
			in.Write(mix.Packet{Codec: codec, Seq: p.Seq, Timestamp: p.TS, Payload: append(bytes.Clone(p.Head), p.Body...), Level: 15, HasLevel: true})
		}
		c.send(s, packets)
		time.Sleep(time.Second) // virtual time
		warnings = c.warnings
	})
	return pcm, warnings
}

// Each sender publishes by WebRTC and by a call. The reference is the same stream with exact timestamps.
func TestMixIsClean(t *testing.T) {
	for seed := range *seeds {
		s := retimetest.NewSender(seed)
		packets := s.Generate(t)
		for _, isCall := range []bool{false, true} {
			pcm, warnings := playMix(t, s, packets, isCall)
			exact, _ := playMix(t, s, retimetest.Exact(packets), isCall)
			if err := s.Compare(retimetest.Measure(pcm, retimetest.Settled), retimetest.Measure(exact, retimetest.Settled)); err != nil {
				t.Errorf("%v, call %v: %v", s, isCall, err)
			}
			isRight := func(hz int) bool { return math.Abs(float64(hz)/float64(s.ClockRate())/s.Rate-1) < 0.05 }
			if s.HasWrongRate() != (len(warnings) > 0) || len(warnings) > 1 || len(warnings) == 1 && !isRight(warnings[0]) {
				t.Errorf("%v, call %v: warnings of the rates %v", s, isCall, warnings)
			}
		}
	}
}

// A subscriber gets sender reports that fit the corrected timestamps. Only matching reports show the encoder's latency,
// and not those of a much too slow clock.
func TestOutgoingReportsFollowCorrectedTimestamps(t *testing.T) {
	const latency = 200 * ms
	for _, rate := range []float64{1, 1.0 / 6, 1.02, 2} {
		for reports := range retimetest.NominalReports + 1 {
			s := retimetest.Sender{Codec: mix.PCMA, Lengths: []time.Duration{20 * ms}, Rate: rate, Jitter: ms, Reports: reports}
			packets := s.Generate(t)
			for i := range packets {
				packets[i].Arrives = packets[i].Sampled + latency
			}
			synctest.Test(t, func(t *testing.T) {
				c, last := newChain(s, false), uint32(0)
				c.write = func(p *forward.Packet) { last = p.TS }
				c.send(s, packets)
				want := time.Duration(0)
				if reports == retimetest.MatchingReports && rate >= 1 || reports == retimetest.NominalReports && rate == 1 {
					want = latency
				}
				ts, _, _, ok := c.down.Report(c.now())
				if age := time.Duration(int32(ts-last)) * time.Second / 8000; !ok || (age-want).Abs() > 5*ms {
					t.Errorf("%v: the report makes the last packet %v old; want %v", s, age, want)
				}
			})
		}
	}
}

// The offsets in a RED packet have the errors of the sender's timestamps.
func TestRestoredPacketsAreCorrected(t *testing.T) {
	s := retimetest.Sender{Codec: mix.PCMU, Lengths: []time.Duration{20 * ms}, Rate: 2, Jitter: ms}
	packets := s.Generate(t)
	synctest.Test(t, func(t *testing.T) {
		c, got := newChain(s, false), []uint32{}
		c.write = func(p *forward.Packet) { got = append(got, p.TS) }
		c.send(s, packets[:100])
		lost, next := packets[100], packets[101]
		red := binary.BigEndian.AppendUint32(nil, 1<<31|(next.Timestamp-lost.Timestamp)<<10|uint32(len(lost.Payload)))
		h := forward.Header{PT: 63, Seq: next.Seq, TS: next.Timestamp, Payload: slices.Concat(red, []byte{0}, lost.Payload, next.Payload)}
		c.layer.Restore(&h, forward.Arrival{At: c.now()})
		c.layer.Push(&h, forward.Arrival{At: c.now()})
		if from := got[99]; !slices.Equal(got[100:], []uint32{from + 160, from + 320}) {
			t.Errorf("the timestamps from the last one before the loss are %v", got[99:])
		}
	})
}
