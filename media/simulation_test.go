package media

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// simulation is a meeting in virtual time. It has the engine's flows, viewers and tracks, but no sockets and no SRTP.
type simulation struct {
	*testing.T
	engine  *shared
	random  *rand.Rand
	order   *rand.Rand // shuffles the cameras, since a full queue favours the first
	cameras []*simCamera
	viewers []*simViewer
	onStep  func(now int64) // may be nil
	links   []*simLink

	stepRelay func(now int64) // may be nil

	// As on a node, the time of a tick is older than the last packets. Any lateness reverses their order. More also falsifies the
	// send times of probes and paced packets, so only the scorecard has milliseconds.
	tickAt   int64
	maxLate  time.Duration // less than tick
	lateness *rand.Rand

	resumeAt int64    // the end of the node's pause
	held     []func() // the packets that wait in its socket
}

const (
	simStep = 5 * time.Millisecond
	simFPS  = 15
	// simBitrate is the bitrate of a camera without a limit, in bit/s.
	simBitrate = 1_700_000
)

// Simulations has the names of the tests that have called simulate as its keys. They use no engine, so TestMain does not repeat them.
var Simulations sync.Map

func simulate(t *testing.T, run func(s *simulation)) {
	name, _, _ := strings.Cut(t.Name(), "/")
	Simulations.Store(name, true)
	synctest.Test(t, func(t *testing.T) { run(newSimulation(t)) })
}

func newSimulation(t *testing.T) *simulation {
	e := &shared{timebase: timebase{time.Now().Add(-time.Minute)}, cfg: Default()}
	return &simulation{
		T: t, engine: e, random: rand.New(rand.NewPCG(1, 2)), order: rand.New(rand.NewPCG(3, 4)),
		maxLate: 2 * time.Microsecond, lateness: rand.New(rand.NewPCG(5, 6)),
	}
}

// run resets the viewers' counters and advances the time.
func (s *simulation) run(d time.Duration) {
	for _, v := range s.viewers {
		v.resetCounters(d)
	}
	for range d / simStep {
		time.Sleep(simStep) // virtual time
		now := s.engine.now()
		s.tickAt = now - s.lateness.Int64N(int64(s.maxLate))
		for ; len(s.held) > 0 && now >= s.resumeAt; s.held = s.held[1:] {
			s.held[0]()
		}
		if s.onStep != nil {
			s.onStep(now)
		}
		for _, l := range s.links {
			l.step(now)
		}
		for _, i := range s.order.Perm(len(s.cameras)) {
			s.cameras[i].step(now)
		}
		if s.stepRelay != nil {
			s.stepRelay(now)
		}
		for _, v := range s.viewers {
			v.step(now)
		}
		for _, l := range s.links {
			l.sendConstant(now)
		}
	}
}

func isEvery(d time.Duration, now int64) bool { return now%int64(d) == 0 }

// addViewer adds a participant who watches every camera, on a line of its own.
func (s *simulation) addViewer(network simLine) *simViewer {
	return s.addViewerOn(s.addLink(network), s.cameras...)
}

// addViewerOn adds a participant with one connection for each of the cameras, or one for all.
func (s *simulation) addViewerOn(link *simLink, cameras ...*simCamera) *simViewer {
	v, owner := &simViewer{simLink: link}, bridge.NewParticipantID()
	for _, camera := range cameras {
		camera.pub.tracks[bridge.Video].SetScreen(camera.screen)
		claim := &sendClaim{pub: camera.pub, o: bridge.SendOptions{Screen: camera.screen}}
		if link.bundles && len(v.connections) > 0 {
			v.addToBundle(claim)
			continue
		}
		p := &peer{engine: s.engine, log: slog.New(slog.DiscardHandler), events: newMailbox(func(bridge.Event) {})}
		p.cfg.Owner, p.cfg.Kind, p.cfg.ReduceVideo = owner, link.kind, !link.namesTiles
		p.cfg.RemoteNode = link.remoteNode
		c := newSimConnection(v, p)
		p.flow.init(flowConfig{timebase: s.engine.timebase, owner: c, events: p.events, demand: &s.engine.demand, client: true})
		p.flow.connected.Store(true)
		s.engine.viewers.add(p)
		p.flow.viewer.ticks = 0
		c.subscribe(claim)
		v.connections = append(v.connections, c)
	}
	s.viewers = append(s.viewers, v)
	return v
}

func (s *simulation) removeViewer(v *simViewer) {
	s.viewers = slices.DeleteFunc(s.viewers, func(o *simViewer) bool { return o == v })
	for _, c := range v.connections {
		for _, l := range c.lines {
			l.out.detach()
		}
		s.engine.viewers.remove(c.peer)
	}
}
