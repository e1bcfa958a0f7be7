package oneway

import (
	"math/rand/v2"
	"testing"
	"time"
)

const frame = 20 * time.Millisecond

// A pattern reports whether a packet is sent, or lost, at a time.
type pattern func(at time.Duration) bool

func always(time.Duration) bool { return true }

func every(d time.Duration) pattern { return func(at time.Duration) bool { return at%d == 0 } }

func between(from, to time.Duration) pattern {
	return func(at time.Duration) bool { return at >= from && at < to }
}

// span holds the first and the last check that found a fault.
type span struct{ first, last time.Duration }

// simulate runs a minute of the same audio in both directions, with a browser's reports and a latency of 100 ms.
func simulate(random *rand.Rand, sends, loses pattern, reportLoss float64) (found [2]span) {
	var (
		up            Uplink
		down          Downlink
		stream        Stream
		sent, highest uint32
		inFlight      [5]uint32
		arrivedAt     time.Duration
	)
	const firstSeq = 65000
	nextReport := 2500 * time.Millisecond
	for at := time.Duration(0); at < time.Minute; at += frame {
		slot := &inFlight[int(at/frame)%len(inFlight)]
		if *slot != 0 {
			highest, arrivedAt, *slot = *slot, at, 0
		}
		if sends(at) {
			if sent++; !loses(at) {
				*slot = sent
			}
		}
		if at >= nextReport {
			nextReport = at + time.Duration(2500+random.IntN(5000))*time.Millisecond
			if random.Float64() >= reportLoss {
				up.NoteReport(1, sent, uint64(highest))
				down.NoteRTCP()
				if highest > 0 && at-arrivedAt < 8*time.Second {
					down.NoteReport(&stream, firstSeq+highest, true)
				}
			}
		}
		if at%Interval != 0 {
			continue
		}
		for i, age := range []time.Duration{up.Check(uint64(highest), true), down.Check(stream.Sample(uint16(firstSeq + sent)))} {
			if age > 0 {
				if found[i].last = at; found[i].first == 0 {
					found[i].first = at
				}
			}
		}
	}
	return found
}

func TestHealthyCalls(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, sends := range map[string]pattern{
		"speech": always, "DTX": every(400 * time.Millisecond), "withheld": every(time.Second), "nothing": between(0, 0),
		"muted": between(0, 20*time.Second), "unmuted": between(30*time.Second, time.Minute),
		"push to talk": func(at time.Duration) bool { return at%(7*time.Second) < time.Second },
	} {
		for range 100 {
			loses := func(at time.Duration) bool {
				return random.Float64() < 0.02 || between(10*time.Second, 10500*time.Millisecond)(at)
			}
			if found := simulate(random, sends, loses, 0); found != [2]span{} {
				t.Fatalf("%s: faults up and down: %v", name, found)
			}
		}
	}
}

func TestFaultsAreFoundInTime(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, sends := range map[string]pattern{"speech": always, "DTX": every(400 * time.Millisecond)} {
		for from := time.Duration(0); from < 20*time.Second; from += 3 * frame {
			to := from + 25*time.Second
			for i, s := range simulate(random, sends, between(from, to), 0) {
				if s.first <= from || s.first > from+10*time.Second || s.last < to-Interval || s.last > to+8*time.Second {
					t.Errorf("%s, direction %d: a fault from %v to %v was reported from %v to %v", name, i, from, to, s.first, s.last)
				}
			}
		}
	}
}

func TestFaultEndsWithTheAudio(t *testing.T) {
	for _, s := range simulate(rand.New(rand.NewPCG(1, 2)), between(0, 20*time.Second), always, 0) {
		if s.first == 0 || s.last > 35*time.Second {
			t.Errorf("reported from %v to %v", s.first, s.last)
		}
	}
}

func TestLostReportsAreNoFault(t *testing.T) {
	var down Downlink
	down.NoteReception()
	for at := Interval; at <= 30*time.Second; at += Interval {
		if down.NoteRTCP(); (down.Check(true) > 0) != (at >= 24*time.Second) {
			t.Fatalf("after %v: %+v", at, down)
		}
	}
}

func TestClientWithoutRTCP(t *testing.T) {
	if found := simulate(rand.New(rand.NewPCG(1, 2)), always, between(0, 0), 1); found != [2]span{} {
		t.Error(found)
	}
}

func TestMutedUplinkHasNoFault(t *testing.T) {
	var up Uplink
	for i := range uint32(50) {
		if up.NoteReport(1, 20*i, 0); up.Check(0, false) != 0 {
			t.Fatal("a muted client has a fault")
		}
	}
}

func TestFaultOutlastsPauses(t *testing.T) {
	for name, sends := range map[string]pattern{
		"a long pause": func(at time.Duration) bool { return at < 30*time.Second || at >= 50*time.Second },
		"push to talk": func(at time.Duration) bool { return at%(12*time.Second) < 5*time.Second },
	} {
		if s := simulate(rand.New(rand.NewPCG(1, 2)), sends, between(11*time.Second, time.Minute), 0)[1]; s.last < 48*time.Second {
			t.Errorf("%s: reported from %v to %v", name, s.first, s.last)
		}
	}
}
