package media

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/media/estimate"
	"dragoman/media/forward"
	"dragoman/media/layer"
)

const (
	// everyRefresh is how often an unchanged budget is divided again, in ticks, because bitrates and speakers drift.
	everyRefresh = everyTwoSeconds
	// maxRepairTime is how long a track's retransmissions may occupy an overflowing line.
	maxRepairTime = 150 * time.Millisecond
	// audioHeaders is the bitrate of the IP, UDP and SRTP headers of 50 packets a second.
	audioHeaders = 28_000
	// speakerHold is how long the speaker keeps its priority after it has stopped talking, if another one talks.
	speakerHold = int64(2 * time.Second)
)

// viewer is the downlink of one participant, or of one node of a federated site. All its peer connections use the same
// line, so they have one bandwidth estimate and one budget.
type viewer struct {
	engine  *shared
	kind    bridge.Kind
	site    *siteBudget // nil for a participant
	changed forward.Due // the budget must be divided again
	ticks   uint64      // used only by the ticker

	estimateMu sync.Mutex // guards estimator and the capacity of the flows; taken last
	estimator  *estimate.Bandwidth

	mu      sync.Mutex // guards the fields below; taken before the mu of the peers
	peers   []*peer
	speaker *publication
	red     redundancyBudget
	probes  int                   // the connections take turns
	lines   []*line               // scratch: the lines that carry a track
	subs    []*layer.Subscription // scratch: their subscriptions
}

func newViewer(e *shared, kind bridge.Kind) *viewer {
	return &viewer{engine: e, kind: kind, estimator: estimate.New(), ticks: rand.Uint64N(everyRefresh)}
}

func (v *viewer) addPeer(p *peer) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.peers = append(v.peers, p)
	p.flow.viewer = v
	v.estimateMu.Lock()
	defer v.estimateMu.Unlock()
	v.estimator.Add(&p.flow.capacity.connection)
}

// removePeer returns the number of remaining peers.
func (v *viewer) removePeer(p *peer) int {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.peers = slices.DeleteFunc(v.peers, func(o *peer) bool { return o == p })
	v.estimateMu.Lock()
	defer v.estimateMu.Unlock()
	v.estimator.Remove(&p.flow.capacity.connection)
	return len(v.peers)
}

// markChanged has the budget divided within 200 ms. It does nothing for a nil viewer.
func (v *viewer) markChanged() {
	if v != nil {
		v.changed.Mark()
	}
}

func (v *viewer) readLine(now int64) estimate.State {
	v.estimateMu.Lock()
	defer v.estimateMu.Unlock()
	return v.estimator.State(time.Duration(now))
}

// tick divides the budget if that is due. A line has an estimate only after congestion, and it then changes continuously.
func (v *viewer) tick(now int64) {
	v.ticks++
	if v.ticks%everyTenth != 0 {
		return
	}
	isLimited := v.readLine(now).Estimate > 0 || v.engine.overload.limit.Load() > 0
	if v.changed.Take() || v.ticks%everyRefresh == 0 || isLimited {
		v.allocate(now)
	}
}

// allocate divides the budget among the subscriptions of all connections. No peer's mu is held.
func (v *viewer) allocate(now int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, p := range v.peers {
		p.mu.Lock()
		v.lines = p.updateSubscriptions(v.lines, now)
	}
	v.divideBudget(now)
	for _, p := range v.peers {
		p.mu.Unlock()
	}
	clear(v.lines)
	clear(v.subs)
	v.lines, v.subs = v.lines[:0], v.subs[:0]
}

// divideBudget allocates layers and shares to v.lines, and applies them. The locks of the viewer and its peers are held.
func (v *viewer) divideBudget(now int64) {
	v.listSubscriptions(now)
	at := time.Duration(now)
	state := v.readLine(now)
	budget := state.Budget
	budget.Ceiling = v.ceiling()
	audioRate := v.budgetAudio(state, now)
	overloaded := v.engine.overload.limitBudget(&budget, v.subs, audioRate)
	layer.Allocate(at, budget, v.subs)
	repairLimit := 0
	if budget.Overflowing && state.Congested && !budget.Tentative { // in a shared queue, a key frame would be lost too
		repairLimit = int(maxRepairTime.Seconds() * float64(budget.Estimate) / 8)
	}
	for _, l := range v.lines {
		l.out.down.SetLossy(state.Lossy)
		l.out.down.LimitRepairs(repairLimit)
		l.out.down.SetPace(budget.Estimate, int64(tick))
		l.out.reportDemand()
		l.out.applyAllocation(now)
		if l.out.sub.AwaitsUpgrade() {
			v.changed.Mark()
		}
	}
	v.estimateMu.Lock()
	defer v.estimateMu.Unlock()
	v.estimator.SetSound(audioRate)
	wanted := layer.Wanted(budget, v.subs)
	v.site.recordAllocation(v.subs, budget.Estimate, wanted)
	switch awaited := layer.Awaited(budget, v.subs); {
	case overloaded || layer.IsDraining(budget, v.subs):
	case wanted > 0:
		v.startProbe((*estimate.Connection).Probe, wanted, now)
	case awaited > 0:
		v.startProbe((*estimate.Connection).Verify, awaited, now)
	default:
		v.probeForRedundancy(now)
	}
}

// listSubscriptions fills v.subs, and sets the priorities.
func (v *viewer) listSubscriptions(now int64) {
	if v.site != nil {
		v.subs = v.site.rankSubscriptions(v.subs, v.lines, now)
		return
	}
	v.chooseSpeaker(now)
	for _, l := range v.lines {
		l.out.sub.Priority = v.priorityOf(l.send)
		v.subs = append(v.subs, &l.out.sub)
	}
}

// ceiling returns the limit of the budget that does not depend on the line, in bit/s, or 0.
func (v *viewer) ceiling() int {
	if slices.ContainsFunc(v.peers, func(p *peer) bool { return p.cfg.ReduceVideo }) {
		return v.engine.cfg.MaxDownlink
	}
	return 0
}

// chooseSpeaker selects the camera of the latest speaker. An interjection does not displace a speaker.
func (v *viewer) chooseSpeaker(now int64) {
	var latest *publication
	var latestAt int64
	for _, l := range v.lines {
		if l.kind != video || l.send.o.Screen || l.send.pub == nil {
			continue
		}
		at := l.send.pub.talkedAt.Load()
		if l.send.pub == v.speaker && now-at < speakerHold {
			return
		}
		if at > latestAt {
			latest, latestAt = l.send.pub, at
		}
	}
	v.speaker = latest
}

func (v *viewer) priorityOf(s *sendClaim) layer.Priority {
	switch {
	case s.o.Screen:
		return layer.Screen
	case s.pub == v.speaker:
		return layer.Speaker
	}
	return layer.Camera
}

// startProbe tests the line for bps, in bit/s, if a probe is due, and reports whether it was. All locks are held.
func (v *viewer) startProbe(probe func(*estimate.Connection, time.Duration, int) bool, bps int, now int64) bool {
	for i := range v.lines {
		l := v.lines[(v.probes+i)%len(v.lines)]
		f := l.out.flow
		if l.kind != video || !l.out.up || !f.hasFeedback() {
			continue
		}
		started := probe(&f.capacity.connection, time.Duration(now), bps)
		if started {
			v.probes += i + 1
			f.capacity.probing.Store(true)
			f.due.Mark()
		}
		return started
	}
	return false
}
