package media

import (
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/media/estimate"
	"dragoman/media/forward"
	"dragoman/media/layer"
)

const (
	// uplinkLossWindow is the period of the reported loss, in seconds.
	uplinkLossWindow = 5
	// overloadLoss is the fraction of a second's packets above which loss counts as an overload.
	overloadLoss = 0.2
	// uncongestedRepairs replaces minRepairs on a link without congestion.
	uncongestedRepairs = 256
)

// Uplink is the link to a server that receives outlets over the peer connections of another library. All those outlets
// have one bandwidth estimate and one budget. An Uplink without outlets does no work, and need not be closed. Its methods
// are safe for concurrent use.
type Uplink struct {
	engine   *shared
	tickedAt int64 // used only by the ticker

	mu sync.Mutex // guards the fields below, and the connections and tracks; taken before the locks of package forward
	linkBudget
	ticks     uint64
	estimator *estimate.Bandwidth
	conns     []*UplinkConn  // those with streams
	tracks    []*uplinkTrack // oldest first
	probe     uplinkProbe
	roundTrip time.Duration
	delivered [uplinkLossWindow]forward.Delivery // by second, the latest first
}

// NewUplink returns a link without a limit.
func (e *Engine) NewUplink() *Uplink { return newUplink(&e.shared) }

func newUplink(e *shared) *Uplink { return &Uplink{engine: e, estimator: estimate.NewLink()} }

// Status returns the fraction of packets that the link has lost in the last five seconds, before retransmission, and the
// budget in bit/s. The budget is 0 while it limits no video.
func (u *Uplink) Status() (loss float64, budget int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.limited {
		budget = u.estimate
	}
	return u.lossWithin(uplinkLossWindow), budget
}

// lossWithin returns the fraction of packets lost in the last seconds. The lock is held.
func (u *Uplink) lossWithin(seconds int) float64 {
	var packets, lost uint64
	for _, d := range u.delivered[:seconds] {
		packets += d.Packets
		lost += d.Lost
	}
	return float64(lost) / float64(max(packets, 1))
}

// addStream adds an outlet that is not yet live.
func (u *Uplink) addStream(s *uplinkStream) {
	u.mu.Lock()
	defer u.mu.Unlock()
	c, o := s.Conn, s.outlet
	if len(c.streams) == 0 {
		c.connection = estimate.Connection{Batched: true} // until feedback covers fewer packets
		u.estimator.Add(&c.connection)
		u.conns = append(u.conns, c)
	}
	source := o.pub.tracks[o.cfg.Track]
	if i := slices.IndexFunc(c.streams, func(other *uplinkStream) bool { return other.track.track == source }); i >= 0 {
		s.track = c.streams[i].track
	} else {
		s.track = &uplinkTrack{sender: sender{kind: kindOf(o.cfg.Track), track: source}}
		u.tracks = append(u.tracks, s.track)
		u.subs = append(u.subs, &s.track.sub)
	}
	c.streams = append(c.streams, s)
	s.track.streams = append(s.track.streams, s)
	o.withheld = u.estimate > 0 && s.track.kind == video // until the next allocation
	o.down.SetTarget(o.cfg.RID, o.withheld)
}

func (u *Uplink) removeStream(s *uplinkStream) {
	u.mu.Lock()
	defer u.mu.Unlock()
	c, t := s.Conn, s.track
	c.streams, t.streams = deleteItem(c.streams, s), deleteItem(t.streams, s)
	if len(t.streams) == 0 {
		u.tracks, u.subs = deleteItem(u.tracks, t), deleteItem(u.subs, &t.sub)
	}
	if len(c.streams) == 0 {
		u.estimator.Remove(&c.connection)
		u.conns = deleteItem(u.conns, c)
	}
	if len(u.conns) == 0 {
		u.estimator, u.probe = estimate.NewLink(), uplinkProbe{}
		u.estimate, u.limited, u.repairRate = 0, false, 0
		clear(u.delivered[:])
	}
}

func deleteItem[T comparable](all []T, item T) []T {
	return slices.DeleteFunc(all, func(other T) bool { return other == item })
}

// tick does the periodic work. All outlets of the link call it with the same time.
func (u *Uplink) tick(now int64) {
	if u.tickedAt == now {
		return
	}
	u.tickedAt = now
	u.mu.Lock()
	defer u.mu.Unlock()
	u.ticks++
	if u.ticks%everySecond == 0 {
		u.measureLoss(now)
	}
	if u.ticks%everyTenth == 0 {
		u.updateBudget(now)
	}
	u.sendProbe(now)
}

// measureLoss evaluates the last second. The lock is held.
func (u *Uplink) measureLoss(now int64) {
	copy(u.delivered[1:], u.delivered[:])
	u.delivered[0] = forward.Delivery{}
	for _, c := range u.conns {
		c.measureLoss(&u.delivered[0], now)
	}
}

// updateBudget limits the retransmissions, and divides the estimate if there is one. The lock is held.
func (u *Uplink) updateBudget(now int64) {
	line := u.estimator.State(time.Duration(now))
	u.allowRepairs(line.Budget)
	audioRate := 0
	for _, t := range u.tracks {
		if t.kind == audio {
			t.sub.Wish.Silent = t.streams[0].outlet.paused.Load()
			audioRate += t.budgetLinkAudio(now)
		}
	}
	u.estimator.SetSound(audioRate)
	needed := u.isNeeded(line, u.estimate == 0, now)
	switch {
	case line.Estimate > 0 && needed:
		u.divideBudget(line.Budget, now)
	case u.estimate > 0:
		u.removeLimit(now)
	}
}

// allowRepairs sets the retransmissions of the next 200 ms. The lock is held.
func (u *Uplink) allowRepairs(line layer.Budget) {
	var traffic linkTraffic
	for _, t := range u.tracks {
		for _, s := range t.streams {
			traffic.add(trackOf(t.kind), s.outlet.down, &s.counted)
		}
	}
	overloaded := line.Overflowing || u.lossWithin(1) > overloadLoss
	extra := uncongestedRepairs
	if overloaded || line.Estimate > 0 {
		extra = minRepairs
	}
	u.limitRepairs(traffic, extra, u.roundTrip)
	if overloaded && traffic.first[bridge.Video] == 0 { // they could only displace other audio
		u.repairs[bridge.Audio].Allow(0, 0)
	}
}

// divideBudget allocates the estimate, less the retransmissions. The lock is held.
func (u *Uplink) divideBudget(line layer.Budget, now int64) {
	videos := 0
	for _, t := range u.tracks {
		if t.kind == video {
			t.updateVideo(now)
			videos++
		}
	}
	wanted := u.allocate(line, 0, now)
	for _, t := range u.tracks {
		if t.kind == video {
			t.applyBudget(line.Estimate/videos, now)
		}
	}
	if wanted > 0 {
		u.startProbe(wanted, now)
	}
}

// removeLimit discards the estimate, and undoes divideBudget. The lock is held.
func (u *Uplink) removeLimit(now int64) {
	u.estimator.Suspend()
	u.estimator.Resume(time.Duration(now))
	u.estimate, u.limited = 0, false
	for _, t := range u.tracks {
		t.sendAsRequested(now)
	}
}
