//go:build !race

package media

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"dragoman/bridge"
)

var routeSeeds = flag.Uint64("routes", 0, "play this many seeds in TestRouteSweep, and log each")

// The course of a routePlan, in seconds.
const routeChangesAt, routeRampTime, routeReturnsAt, routeJudgedFrom, routeEnd = 10, 6, 18, 26, 46

// routePlan describes a viewer whose route is long and loses packets at any bitrate.
type routePlan struct {
	seed     uint64
	line     simLine // from routeChangesAt
	onset    string  // "start", "step", "ramp", "return" (a step that is undone), or "congestion" (a narrow line until then)
	video    string  // "simulcast", "single", or "ended" (none after routeChangesAt)
	feedback string  // "twcc", "remb" or "reports"
	speakers int
}

func drawRoute(seed uint64) routePlan {
	r := rand.New(rand.NewPCG(seed, 11))
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	between := func(low, high float64) float64 { return low * math.Pow(high/low, r.Float64()) }
	p := routePlan{
		seed: seed, onset: pick("start", "step", "ramp", "return", "congestion"), video: pick("simulcast", "simulcast", "single", "ended"),
		feedback: pick("twcc", "twcc", "twcc", "twcc", "remb", "reports"), speakers: int(between(1, 7)),
	}
	p.line = simLine{
		rate: between(4e6, 50e6), roundTrip: time.Duration(20+r.IntN(580)) * time.Millisecond, loss: 0.01 + 0.19*r.Float64(),
		bundles: p.feedback == "twcc" && r.IntN(3) > 0, namesTiles: true, noTWCC: p.feedback != "twcc", sendsREMB: p.feedback == "remb",
	}
	p.line.noRTX = p.line.noTWCC
	if r.IntN(3) == 0 {
		p.line.lossRun = between(1.5, 4)
	}
	if r.IntN(3) == 0 {
		p.line.jitter, p.line.glide = 20*time.Millisecond, time.Duration(between(20, 100))*time.Millisecond
	}
	return p
}

func (p routePlan) String() string {
	l := p.line
	return fmt.Sprintf("seed %d: %s %s %s, %d speakers, %.0f kbit/s, policed %t, trip %s, loss %.0f %% in runs of %.1f, glide %s",
		p.seed, p.onset, p.video, p.feedback, p.speakers, l.rate/1000, l.policed, l.roundTrip, 100*l.loss, l.lossRun, l.glide)
}

// lineAt returns the line in a second of the meeting.
func (p routePlan) lineAt(second float64) simLine {
	const short = 20 * time.Millisecond
	l, isEarly := p.line, second < routeChangesAt
	switch {
	case p.onset == "start":
	case p.onset == "congestion" && isEarly:
		l.rate = 100e3 + 70e3*float64(p.speakers)
	case isEarly:
		l.roundTrip, l.loss = short, 0
	case p.onset == "ramp":
		l.roundTrip = short + time.Duration(min((second-routeChangesAt)/routeRampTime, 1)*float64(l.roundTrip-short))
	case p.onset == "return" && second >= routeReturnsAt:
		l.roundTrip = short
	}
	return l
}

// routeResult describes the time from routeJudgedFrom.
type routeResult struct {
	redundant, missing float64       // fractions of the audio packets
	queue              time.Duration // the 97th percentile of the audio's delay, less the route's
	bitrate            float64
}

func (r routeResult) String() string {
	return fmt.Sprintf("RED %3.0f %%, missing %4.1f %%, queue %3d ms, %4.0f kbit/s", 100*r.redundant, 100*r.missing, r.queue.Milliseconds(), r.bitrate/1000)
}

// playRoute plays a meeting in which the first two speakers have cameras.
func playRoute(t *testing.T, p routePlan) (r routeResult) {
	simulate(t, func(s *simulation) {
		s.random = rand.New(rand.NewPCG(p.seed, 2))
		for i := range p.speakers {
			c := s.addCamera(browserSender(700e3, p.video != "single"))
			if i >= 2 {
				c.encoders = c.encoders[:1]
				c.nextFrame = math.MaxInt64
				c.pub.tracks[bridge.Video].Gate(false, s.engine.now())
			}
		}
		v, start := s.addViewer(p.lineAt(0)), s.engine.now()
		s.onStep = func(now int64) { v.simLine = p.lineAt(float64(now-start) / 1e9) }
		s.run(routeChangesAt * time.Second)
		for _, c := range v.connections {
			for _, l := range c.lines {
				l.send.wish.NoMore = p.video == "ended"
			}
		}
		s.run((routeJudgedFrom - routeChangesAt) * time.Second)
		r = v.judgeAudio((routeEnd - routeJudgedFrom) * time.Second)
	})
	return r
}

// judgeAudio runs the simulation for d.
func (v *simViewer) judgeAudio(d time.Duration) routeResult {
	heard, from := map[int64]bool{}, v.sim.engine.now()
	v.connections[0].onAudio = func(_, stamp int64) {
		if stamp > from {
			heard[stamp] = true
		}
	}
	v.sim.run(d)
	_, delay := v.audioQuality()
	return routeResult{
		redundant: float64(v.redundant) / float64(len(v.audioDelays)), missing: 1 - float64(len(heard))/float64(d/tick),
		queue: delay - v.roundTrip/2, bitrate: 8 * float64(v.bytes) / d.Seconds(),
	}
}

// drawNarrowRoute returns a line that carries the audio, but little more.
func drawNarrowRoute(seed uint64) routePlan {
	p, r := drawRoute(seed), rand.New(rand.NewPCG(seed, 12))
	p.line.rate = 65e3*float64(p.speakers) + 20e3*math.Pow(40, r.Float64())
	p.line.policed = r.IntN(4) == 0
	p.line.loss *= float64(r.IntN(2))
	if p.onset == "congestion" {
		p.onset = "start"
	}
	return p
}

// TestRouteSweep searches for routes without RED, and for narrow lines that it harms.
func TestRouteSweep(t *testing.T) {
	for name, draw := range map[string]func(uint64) routePlan{"ample": drawRoute, "narrow": drawNarrowRoute} {
		t.Run(name, func(t *testing.T) {
			for seed := range *routeSeeds {
				t.Logf("%s; %s", playRoute(t, draw(seed)), draw(seed))
			}
		})
	}
}

// meanOfSeeds plays a plan with several seeds.
func meanOfSeeds(t *testing.T, p routePlan) (mean routeResult) {
	const seeds = 4
	p.line.bundles, p.line.namesTiles = !p.line.noTWCC, true
	for p.seed = range uint64(seeds) {
		r := playRoute(t, p)
		mean.redundant += r.redundant / seeds
		mean.missing += r.missing / seeds
		mean.queue += r.queue / seeds
		mean.bitrate += r.bitrate / seeds
	}
	t.Log(mean)
	return mean
}

func TestLossOnLongRouteKeepsRED(t *testing.T) {
	for name, test := range map[string]struct {
		onset, video  string
		speakers      int
		loss, bitrate float64
		noTWCC        bool
	}{
		"a step with 5 % loss":        {"step", "simulcast", 1, 0.05, 700e3, false},
		"a step with 10 % loss":       {"step", "simulcast", 1, 0.1, 400e3, false},
		"a step with 18 % loss":       {"step", "simulcast", 1, 0.18, 0, false},
		"a ramp":                      {"ramp", "single", 2, 0.07, 900e3, false},
		"many speakers":               {"ramp", "simulcast", 5, 0.1, 0, false},
		"only audio after congestion": {"congestion", "ended", 3, 0.05, 0, false},
		"only receiver reports":       {"start", "simulcast", 2, 0.16, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			line := simLine{rate: 10e6, roundTrip: 300 * time.Millisecond, loss: test.loss, noTWCC: test.noTWCC, noRTX: test.noTWCC}
			got := meanOfSeeds(t, routePlan{line: line, onset: test.onset, video: test.video, speakers: test.speakers})
			if got.redundant < 0.95 || got.bitrate < test.bitrate {
				t.Errorf("%s; want RED throughout, and at least %.0f kbit/s", got, test.bitrate/1000)
			}
		})
	}
}

func TestREDDoesNotHarmNarrowRoute(t *testing.T) {
	for name, test := range map[string]struct {
		line     simLine
		video    string
		maxQueue time.Duration
	}{
		"only audio":     {simLine{rate: 200e3, loss: 0.05}, "ended", 30 * time.Millisecond},
		"video":          {simLine{rate: 330e3, loss: 0.05}, "simulcast", 80 * time.Millisecond},
		"a policer":      {simLine{rate: 330e3, policed: true}, "simulcast", 30 * time.Millisecond},
		"no random loss": {simLine{rate: 600e3}, "single", 100 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			test.line.roundTrip = 300 * time.Millisecond
			got := meanOfSeeds(t, routePlan{line: test.line, onset: "step", video: test.video, speakers: 2})
			hasRED := got.redundant > 0.1 && !test.line.policed // a policer has no queue that RED could fill
			if hasRED || got.missing > test.line.loss+0.02 || got.queue > test.maxQueue {
				t.Errorf("%s; want no RED, only the route's loss, and a queue of at most %s", got, test.maxQueue)
			}
		})
	}
}
