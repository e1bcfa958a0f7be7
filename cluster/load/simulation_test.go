package load

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

var (
	firstSeed = flag.Uint64("seed", 0, "first seed of TestSeededBursts")
	seedCount = flag.Uint64("seeds", 12, "number of bursts of each kind in TestSeededBursts")
)

// burst is a group of clients that arrives at a node with a running call.
type burst struct {
	cores, mbit       float64 // the capacity; only the scarce resource is set
	idle, each        float64 // the node's other use of it, and that of a participant
	handshake         float64 // CPU seconds of a join
	present           int     // participants of the call; 0 means two, and -1 none
	presentEach       float64 // the use of one of them; 0 means each
	clients, meetings int
	within            time.Duration
	waits             []time.Duration // the clients' MaxWait, in turn; by default the longest
	delay             time.Duration   // until media starts; 0 means 2 s
	mutual            bool            // a client's use grows with the admitted part of its meeting
	shuffled          bool            // the clients do not arrive meeting by meeting
	jitter            float64         // relative variation of each client's delay and use; the measurement has a tenth of it
	seed              uint64
}

type outcome struct {
	admitted int
	longest  time.Duration // wait
	load     float64       // that the admitted clients need
}

// consumer is a simulated participant.
type consumer struct {
	room   bridge.RoomID
	joined time.Time
	delay  time.Duration
	use    float64
}

// simulation is the state of a burst's node.
type simulation struct {
	burst
	outcome
	controller *Controller
	random     *rand.Rand

	mu        sync.Mutex
	sessions  []bridge.LocalSession
	consumers []consumer
	sizes     map[bridge.RoomID]int // admitted clients
	backlog   float64               // CPU seconds of unfinished handshakes
}

func seconds(values ...time.Duration) []time.Duration {
	for i := range values {
		values[i] *= time.Second
	}
	return values
}

func (b burst) capacity() float64 { return b.cores + b.mbit }

func (b burst) useBefore() float64 {
	return b.idle + cmp.Or(b.presentEach, b.each)*float64(b.callSize())
}

func (b burst) callSize() int { return max(cmp.Or(b.present, 2), 0) }

// demand returns the load if all clients are admitted, with their handshakes spread over the CPU load's mean.
func (b burst) demand() float64 {
	return (b.useBefore() + (b.each+b.handshake/cpuSamples)*float64(b.clients)) / b.capacity()
}

func (b burst) run(t *testing.T) outcome {
	const lead = 12 * time.Second
	s := &simulation{burst: b, sizes: map[bridge.RoomID]int{}, random: rand.New(rand.NewPCG(b.seed, 1))}
	s.sessions = slices.Repeat([]bridge.LocalSession{{Room: "0"}}, b.callSize())
	limits := Limits{Cores: b.cores, Bandwidth: b.mbit * 1e6, Busy: 0.75, Full: 0.9}
	s.controller = New(func() Limits { return limits }, func() int { return 0 }, noCPUTime)
	synctest.Test(t, func(t *testing.T) {
		s.scheduleClients(t, lead+time.Duration(b.seed%10)*SampleInterval/10)
		for range (lead+b.within+maxJoinDelay)/SampleInterval + 3 {
			time.Sleep(SampleInterval) // virtual time
			synctest.Wait()
			s.record()
		}
	})
	if left := len(s.controller.queue) + len(s.controller.joining.byRoom); left > 0 {
		t.Errorf("%+v: %d entries are left", b, left)
	}
	s.load = b.useBefore() / b.capacity()
	for _, c := range s.consumers {
		s.load += s.useOf(c) / b.capacity()
	}
	return s.outcome
}

func (s *simulation) useOf(c consumer) float64 {
	if !s.mutual {
		return c.use
	}
	return c.use * float64(s.sizes[c.room]*s.meetings) / float64(s.clients)
}

func (s *simulation) vary(value, by float64) float64 {
	return value * (1 + by*(2*s.random.Float64()-1))
}

func (s *simulation) scheduleClients(t *testing.T, start time.Duration) {
	for i, place := range s.random.Perm(s.clients) {
		if !s.shuffled {
			place = i
		}
		a := bridge.Arrival{Room: bridge.RoomID(fmt.Sprint(place * s.meetings / s.clients)), MaxWait: maxJoinDelay}
		if s.waits != nil {
			a.MaxWait = s.waits[i%len(s.waits)]
		}
		delay := s.vary(float64(cmp.Or(s.delay, 2*time.Second)), s.jitter)
		c := consumer{room: a.Room, delay: time.Duration(delay), use: s.vary(s.each, s.jitter)}
		gap := (s.within / time.Duration(s.clients)).Truncate(10*time.Microsecond) + 1 // no two clients act at the same time
		time.AfterFunc(start+time.Duration(i+1)*gap, func() { s.join(t, a, c) })
	}
}

func (s *simulation) join(t *testing.T, a bridge.Arrival, c consumer) {
	start := time.Now()
	err := admit(t.Context(), s.controller, a, bridge.NewMeeting)
	if time.Since(start) > a.MaxWait {
		t.Errorf("%+v is answered after %s", a, time.Since(start))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.longest = max(s.longest, time.Since(start))
	if err != nil {
		return
	}
	c.joined = time.Now()
	s.admitted++
	s.sizes[a.Room]++
	s.backlog += s.handshake
	s.consumers = append(s.consumers, c)
	s.sessions = append(s.sessions, bridge.LocalSession{Room: a.Room})
}

// record measures the last second. A saturated resource reads no more than its capacity.
func (s *simulation) record() {
	s.mu.Lock()
	defer s.mu.Unlock()
	used := s.useBefore()
	for _, c := range s.consumers {
		used += s.useOf(c) * min(max((time.Since(c.joined)-c.delay).Seconds(), 0), 1)
	}
	used = min(s.vary(used, s.jitter/10), s.capacity())
	handshakes := min(s.backlog, s.capacity()-used)
	s.backlog -= handshakes
	u := Usage{Period: SampleInterval, Sessions: s.sessions}
	if s.cores > 0 {
		u.CPU = time.Duration((used + handshakes) * 1e9)
	} else {
		u.Sent = uint64(used * 1e6 / 8)
	}
	s.controller.Record(u)
}

// randomBurst returns a burst that needs up to four times the capacity. Each meeting needs at most a fifth of it.
func randomBurst(seed uint64, alike bool, waits []time.Duration) burst {
	random := rand.New(rand.NewPCG(seed, 0))
	between := func(low, high float64) float64 { return low * math.Pow(high/low, random.Float64()) }
	b := burst{
		seed: seed, waits: waits, jitter: 0.4, shuffled: random.IntN(2) == 0,
		within: time.Duration(between(0.1, 20) * 1e9), delay: time.Duration((0.3 + 2.7*random.Float64()) * 1e9),
	}
	cheapest, dearest := 0.0005, 0.02
	if random.IntN(2) == 0 {
		b.cores = between(0.25, 2)
		b.idle = between(0.003, 0.03)
		b.handshake = between(0.003, 0.03)
	} else {
		b.mbit = between(30, 250)
		cheapest, dearest = 0.05, 2.5
	}
	b.each = between(cheapest, dearest)
	b.presentEach = b.each
	if !alike {
		b.presentEach = between(cheapest, dearest)
	}
	b.present = max(int(between(0.01, 0.5)*b.capacity()/b.presentEach), 2)
	b.present = min(b.present, 300)
	b.clients = min(int(between(0.1, 4)*b.capacity()/b.each)+1, 1000)
	size := int(min(between(2, 30), b.capacity()/5/b.each))
	b.meetings = (b.clients + size - 1) / size
	b.mutual = random.IntN(2) == 0
	return b
}

// A client with a short wait is judged before any joiner's media must flow, so by an assumed cost. These two methods
// report whether that assumption is too far from a burst's cost; README.md states both limits.

func (b burst) looksCheaper() bool { return b.waits[0] < maxJoinDelay && b.each > b.presentEach }

func (b burst) looksDearer() bool {
	lowest := minJoinerCores
	if b.mbit > 0 {
		lowest = maxJoinerBitrate / 1e6 * minJoinerCores / maxJoinerCores
	}
	b.each = max(lowest, b.useBefore()/float64(b.callSize()))
	return b.waits[0] < maxJoinDelay && b.demand() >= 0.5
}

func TestSeededBursts(t *testing.T) {
	for _, alike := range []bool{true, false} {
		for _, waits := range [][]time.Duration{seconds(12), seconds(3, 4, 8, 12), seconds(3)} {
			t.Run(fmt.Sprint("alike=", alike, ",waits=", waits), func(t *testing.T) { runSeeds(t, alike, waits) })
		}
	}
}

func runSeeds(t *testing.T, alike bool, waits []time.Duration) {
	var highest, total float64
	var large, overloaded, small, cut int
	for i := range *seedCount {
		b := randomBurst(*firstSeed+i, alike, waits)
		got := b.run(t)
		highest = max(highest, got.load)
		if b.demand() > 1.2 {
			large++
			total += got.load
		}
		if b.demand() < 0.5 {
			small++
		}
		overloads := got.load > 1.2
		if overloads {
			overloaded++
		}
		isCut := b.demand() < 0.5 && got.admitted < b.clients
		if isCut {
			cut++
		}
		if overloads && !b.looksCheaper() || isCut && !b.looksDearer() {
			t.Errorf("%+v: %+v", b, got)
		}
	}
	t.Logf("%d of %d large bursts overload the node (mean %.2f, highest %.2f); %d of %d small ones have refusals",
		overloaded, large, total/float64(large), highest, cut, small)
}
