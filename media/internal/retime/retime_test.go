package retime_test

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"dragoman/media/internal/retime"
	"dragoman/media/internal/retime/retimetest"
	"dragoman/media/mix"
)

const perMillisecond = 48

// script is a stream at 48 kHz. Its times are in milliseconds.
type script struct {
	packets        []retime.Packet
	seq            uint16
	stamp, arrival float64
}

// add appends n packets of a length. Each is followed by a step of the timestamps and of the arrival times.
func (s *script) add(n int, length, step, pace float64) *script {
	for range n {
		s.packets = append(s.packets, retime.Packet{
			Seq: s.seq, Timestamp: uint32(int64(math.Round(s.stamp * perMillisecond))), Length: int(length * perMillisecond),
			Arrived: time.Duration(s.arrival * float64(ms)),
		})
		s.seq, s.stamp, s.arrival = s.seq+1, s.stamp+step, s.arrival+pace
	}
	return s
}

func (s *script) talk(n int) *script { return s.add(n, 20, 20, 20) }

// skip advances the sequence numbers, the timestamps and the arrival times.
func (s *script) skip(seqs int, step, pace float64) *script {
	s.seq, s.stamp, s.arrival = s.seq+uint16(seqs), s.stamp+step, s.arrival+pace
	return s
}

// delay lets the packet that is n before the end arrive now.
func (s *script) delay(n int) *script {
	i := len(s.packets) - n
	p := s.packets[i]
	p.Arrived = time.Duration(s.arrival * float64(ms))
	s.packets = append(append(s.packets[:i], s.packets[i+1:]...), p)
	return s
}

// correct returns the corrected timestamps, and the measured rates.
func (s *script) correct() (all []uint32, warnings []int) {
	c := retime.New(48000, func(hz int) { warnings = append(warnings, hz) })
	for _, p := range s.packets {
		all = append(all, c.Correct(p))
	}
	return all, warnings
}

func start() *script { return &script{seq: 65530, stamp: -50} }

func TestRightTimestampsDoNotChange(t *testing.T) {
	for name, s := range map[string]*script{
		"DTX":                          start().talk(20).add(20, 20, 420, 420).talk(20),
		"DTX from the start":           start().add(20, 60, 480, 480).talk(20),
		"pauses of one packet":         start().add(50, 20, 40, 40).add(50, 10, 20, 20).talk(20),
		"pauses of 10 ms":              start().talk(5).skip(0, 10, 10).add(5, 120, 120, 120).skip(0, 10, 10).talk(5),
		"events beside the audio":      start().talk(5).skip(1, 0, 0).talk(1).skip(3, 0, 0).talk(5),
		"events in place of the audio": start().talk(5).skip(7, 103, 103).talk(5),
		"padding":                      start().talk(5).add(3, 0, 0, 0).talk(5),
		"loss":                         start().talk(5).skip(1, 20, 20).talk(5).skip(1, 2.5, 2.5).talk(1).skip(500, 1e4, 1e4).talk(5),
		"reordering":                   start().talk(9).delay(2).talk(40).skip(0, 333, 333).talk(5).delay(30).talk(5),
		"a retransmission in a pause":  start().talk(9).skip(0, 1507, 1507).delay(4).talk(5),
		"a burst after a stall":        start().talk(50).skip(0, 0, 9000).add(100, 20, 20, 0).add(16, 20, 420, 0).talk(50),
		"pauses that drain at pace":    start().talk(200).skip(0, 0, 9000).add(20, 60, 480, 60).add(50, 20, 40, 20).talk(50),
		"DTX after a stall":            start().talk(20).skip(0, 0, 9000).add(20, 120, 480, 0).add(20, 120, 480, 480).talk(50),
		"a backlog from the start":     start().add(30, 60, 480, 1).talk(50),
		"variable lengths":             start().add(3, 120, 120, 120).add(9, 10, 10, 10).add(3, 60, 60, 60).add(9, 2.5, 2.5, 2.5),
		"a restart":                    start().talk(50).skip(0, -1e6, 0).talk(50).skip(-3000, 1e7, 2000).talk(100),
		"a standstill":                 start().talk(50).skip(0, 0, 3000).talk(50),
		"drift over an hour":           start().add(180_000, 20, 20, 20.01),
	} {
		all, warnings := s.correct()
		for i, p := range s.packets {
			if all[i] != p.Timestamp || warnings != nil {
				t.Errorf("%s: packet %d has moved by %d; warnings %v", name, i, int32(all[i]-p.Timestamp), warnings)
				break
			}
		}
	}
}

// expectSteps checks the steps between the last n timestamps, in milliseconds.
func expectSteps(t *testing.T, all []uint32, n int, want float64) {
	t.Helper()
	for i := len(all) - n + 1; i < len(all); i++ {
		if step := float64(int32(all[i]-all[i-1])) / perMillisecond; step != want {
			t.Fatalf("packet %d follows after %v ms; want %v", i, step, want)
		}
	}
}

// The wall clock differs from the clock of the samples by 200 ppm.
func TestWallClockOverAnHour(t *testing.T) {
	s, r := start().add(180_000, 20, 20.004, 20.004), rand.New(rand.NewPCG(1, 2))
	for i := range s.packets {
		s.packets[i].Timestamp += uint32(r.IntN(4 * perMillisecond))
	}
	all, warnings := s.correct()
	if expectSteps(t, all, len(all), 20); warnings != nil {
		t.Errorf("warnings %v", warnings)
	}
}

func TestCoarseClocks(t *testing.T) {
	for _, tick := range []uint32{1 * perMillisecond, 750, 1024, 40 * perMillisecond} { // 750 is the timer of Windows
		s := (&script{}).talk(3000)
		for i := range s.packets {
			s.packets[i].Timestamp -= s.packets[i].Timestamp % tick
		}
		all, _ := s.correct()
		expectSteps(t, all, 2900, 20)
	}
}

// A sender that encodes 44.1 kHz as 48 kHz has too little audio for its time. Closing the gaps would
// move the audio ever further from its video.
func TestContentOffItsPaceKeepsItsTimestamps(t *testing.T) {
	for _, step := range []float64{21.75, 18.375, 5} {
		s := start().add(5000, 20, step, step)
		all, warnings := s.correct()
		if expectSteps(t, all, 4800, step); warnings != nil {
			t.Errorf("warnings %v", warnings)
		}
	}
}

func TestSlowTimestampsAreCorrectedFromTheStart(t *testing.T) {
	all, _ := start().add(100, 20, 10.0/3, 20).correct()
	expectSteps(t, all, len(all), 20)
}

func TestRateChangesWithinAStream(t *testing.T) {
	s := start().talk(500).add(500, 20, 40, 20)
	all, _ := s.correct()
	expectSteps(t, all, 340, 20)
	all, _ = s.talk(100).correct()
	expectSteps(t, all, 80, 20)
}

// Pauses, losses and late packets have exactly the places that they have with exact timestamps.
func TestGeneratedTimestamps(t *testing.T) {
	for seed := range uint64(200) {
		s := retimetest.NewSender(seed)
		s.Codec = mix.PCMA // the cheapest to encode
		c, shifts := retime.New(s.ClockRate(), nil), map[uint32]bool{}
		for _, p := range s.Generate(t) {
			ts := c.Correct(retime.Packet{Seq: p.Seq, Timestamp: p.Timestamp, Length: len(p.Payload), Arrived: p.Arrives})
			if p.Sampled >= retimetest.Settled {
				shifts[ts-p.Exact] = true
			}
		}
		if len(shifts) != 1 {
			t.Errorf("%v: the timestamps differ from the exact ones by %v", s, shifts)
		}
	}
}

func TestCorrectDoesNotAllocate(t *testing.T) {
	c, packets := retime.New(48000, nil), start().add(1001, 20, 40, 20).packets
	if n := testing.AllocsPerRun(1000, func() { c.Correct(packets[0]); packets = packets[1:] }); n > 0 {
		t.Errorf("%v allocations for each packet", n)
	}
}

func BenchmarkCorrect(b *testing.B) {
	c := retime.New(48000, nil)
	for i := 0; b.Loop(); i++ {
		c.Correct(retime.Packet{Seq: uint16(i), Timestamp: uint32(i * 960), Length: 960, Arrived: time.Duration(i) * 20 * ms})
	}
}
