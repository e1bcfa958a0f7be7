//go:build !race

package media

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"
)

// The values of the scorecard's dimensions. A value that is listed twice is drawn twice as often.
var (
	planScreens      = []string{"none", "none", "resting", "slides", "rare-slides", "scrolling", "film"}
	planPaths        = []string{"viewer", "viewer", "viewer", "viewer", "remb", "relay", "to-site", "from-dragoman", "from-livekit"}
	planFlaws        = []string{"none", "none", "none", "none", "policer", "loss", "jitter", "wifi", "narrows", "detour"}
	planDisturbances = []string{"none", "downloads", "pages", "udp", "calls", "dropout", "pause", "uplink"}
)

// The course of a meeting, in seconds from the viewer's join.
const (
	planDisturbedAt = 14
	planCalmAt      = 39
	planEnd         = 54
)

// planDetour is added to the delay towards the receiver, as when a VPN starts.
const planDetour = 130 * time.Millisecond

// calmEvery is the number of seeds for each calm meeting.
const calmEvery = 5

// planScreenRate is the limit of a screen's encoder, in bit/s.
const planScreenRate = 2_400_000

// meetingPlan describes a meeting in which one receiver has the line that is being judged.
type meetingPlan struct {
	seed       uint64
	cameras    int // the first one speaks
	cameraRate float64
	simulcast  bool
	temporal   bool
	calm       bool // the line carries the demand, and has no flaw and no disturbance
	screen     string
	path       string
	line       simLine
	maxLate    time.Duration // see simulation
	flaw       string
	route      string // how a long, lossy route begins; see drawRoutePlan

	disturbance string
	strength    float64 // from 0 to 1
}

func drawPlan(seed uint64) meetingPlan {
	r := rand.New(rand.NewPCG(seed, 7))
	pick := func(values []string) string { return values[r.IntN(len(values))] }
	between := func(low, high float64) float64 { return low * math.Pow(high/low, r.Float64()) }
	p := meetingPlan{
		seed: seed, cameras: int(between(1, 9)), cameraRate: between(400e3, 1700e3), simulcast: r.IntN(2) == 0,
		screen: pick(planScreens), path: pick(planPaths), flaw: pick(planFlaws), disturbance: pick(planDisturbances), strength: r.Float64(),
	}
	p.maxLate = tick >> (1 + seed%7) // 0.16 to 10 ms
	p.line = simLine{
		rate:      between(400e3, 2*p.demand()),
		queue:     time.Duration(between(60, 1000)) * time.Millisecond,
		roundTrip: time.Duration(between(10, 200)) * time.Millisecond,
		bundles:   r.IntN(2) == 0,
	}
	if r.IntN(5) < 2 {
		p.line.rate = between(2*p.demand(), between(2*p.demand(), 100e6))
	}
	p.simulcast = p.simulcast || p.disturbance == "uplink"
	p.temporal = p.simulcast && r.IntN(3) > 0
	if seed%calmEvery == 0 {
		p.calm, p.flaw, p.disturbance = true, "none", "none"
		p.screen = planScreens[1+int(seed/calmEvery)%(len(planScreens)-1)]
		p.line.rate = between(1.1*p.demand(), 2*p.demand())
	}
	switch p.flaw {
	case "wifi":
		p.line.stall, p.line.burst = time.Duration(between(100, 400))*time.Millisecond, time.Duration(between(30, 200))*time.Millisecond
	case "policer":
		p.line.policed = true
	case "loss":
		p.line.loss = between(0.005, 0.08)
	case "jitter":
		p.line.jitter, p.line.glide = 20*time.Millisecond, time.Duration(between(30, 150))*time.Millisecond
	}
	return p
}

// drawRoutePlan returns a meeting on an ample line, whose route is long and loses packets.
func drawRoutePlan(seed uint64) meetingPlan {
	p, route := drawPlan(seed), drawRoute(seed)
	p.calm, p.flaw, p.disturbance, p.screen = false, "none", "none", "none"
	p.route, p.cameras = route.onset, min(p.cameras, 3)
	p.line = simLine{
		rate: 3 * p.demand(), queue: p.line.queue, bundles: p.line.bundles,
		roundTrip: route.line.roundTrip, loss: route.line.loss, lossRun: route.line.lossRun, jitter: route.line.jitter, glide: route.line.glide,
	}
	return p
}

// demand returns the meeting's bitrate without a limit, roughly.
func (p meetingPlan) demand() float64 {
	screen := map[string]float64{"slides": 700e3, "rare-slides": 250e3, "scrolling": 1000e3, "film": planScreenRate}
	return 1.06*float64(p.cameras)*p.cameraRate + screen[p.screen] + 120e3
}

// rows returns the rows that include the meeting.
func (p meetingPlan) rows() []string {
	if p.calm {
		return []string{"calm/" + p.screen}
	}
	switch {
	case p.route == "":
	case p.path == "viewer" || p.path == "remb":
		return []string{"route/" + p.route}
	default:
		return []string{"route/link"}
	}
	return append(p.dimensions(), "all")
}

// dimensions returns the meeting's value of each dimension.
func (p meetingPlan) dimensions() []string {
	encoding := "single"
	if p.temporal {
		encoding = "temporal"
	} else if p.simulcast {
		encoding = "simulcast"
	}
	class := func(value, low, high float64, names ...string) string {
		if value < low {
			return names[0]
		} else if value < high {
			return names[1]
		}
		return names[2]
	}
	return []string{
		"cameras/" + class(float64(p.cameras), 2, 4, "1", "2-3", "4-8"),
		"encoding/" + encoding,
		"screen/" + p.screen,
		"path/" + p.path,
		"rate/" + class(p.line.rate/p.demand(), 0.5, 2, "narrow", "tight", "ample"),
		"queue/" + class(p.line.queue.Seconds(), 0.15, 0.4, "short", "medium", "deep"),
		"trip/" + class(p.line.roundTrip.Seconds(), 0.03, 0.08, "short", "medium", "long"),
		"flaw/" + p.flaw,
		"beside/" + p.disturbance,
	}
}

func (p meetingPlan) String() string {
	values := p.dimensions()
	if p.calm || p.route != "" {
		values = append(values, p.rows()...)
	}
	return fmt.Sprintf("seed %d %v: %d x %.0f on %.0f kbit/s, queue %s, trip %s, strength %.2f",
		p.seed, values, p.cameras, p.cameraRate/1000, p.line.rate/1000, p.line.queue, p.line.roundTrip, p.strength)
}
