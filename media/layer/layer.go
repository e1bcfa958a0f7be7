// Package layer decides which simulcast layer each subscription of a participant gets, given the bandwidth from package
// estimate. It holds no packets, reads no clock and starts no goroutine. The caller passes times from a monotonic
// clock with any origin. Nothing in it is safe for concurrent use.
//
// The rules, by priority: the subscriber's requested layer is never exceeded; a stalled layer is not chosen; every
// subscription gets its lowest layer before any gets a higher one; audio is budgeted first and never paused. Video
// is paused for lack of bandwidth only if the estimate is confirmed, and the lowest Priority first.
//
// Downgrades are immediate. Upgrades wait for a hold time, which grows after each failed upgrade. This prevents
// flapping, and constant input gives constant output.
package layer

import (
	"cmp"
	"math"
	"slices"
	"time"

	"dragoman/bridge"
)

// Paused is the target of a subscription that gets nothing.
const Paused = -1

// Layer is one layer of a publication as it arrives. A track without simulcast
// has one, with an empty RID.
type Layer struct {
	RID     string
	Bitrate int           // bit/s, measured; 0: not known yet
	Base    int           // the temporal base layer's part of Bitrate; 0: no temporal layers
	Middle  int           // the part in the two lowest temporal layers; 0: there is no third
	Last    time.Duration // when its latest packet arrived; 0: none yet
	Bursts  Bursts
}

// Subscription is one track of one subscriber. The caller sets the exported
// fields before each Allocate. The zero value is ready.
type Subscription struct {
	Audio  bool
	Layers []Layer // lowest first; of audio only the first counts. Allocate may change their bitrates
	Wish   bridge.LayerWish
	// Priority applies to video.
	Priority Priority
	// Floor is the lowest share to which the publisher adapts its lowest layer, in bit/s; 0: it does not adapt.
	Floor int
	// Backlog is the paced video that is waiting to be sent, in bits.
	Backlog int

	target  int // index into Layers plus one; 0: Paused
	rid     string
	wished  bridge.LayerWish
	since   time.Duration // when it last started or resumed
	waits   bool          // an upgrade fits and is waiting for the hold time
	waiting time.Duration // when that wait started
	raised  time.Duration // time of the last upgrade
	hold    time.Duration // how long an upgrade must fit before it is made

	short       bool          // the lowest layer does not fit
	scarce      time.Duration // when short was set
	degradation degradation   // how far the lowest layer is reduced
	need        float64       // additional bit/s needed to undo one step of degradation
	failed      float64       // the bitrate that did not fit
	stills      float64       // see StillRate
	pacing      pacing

	fair, granted float64 // see Shares
	least, most   float64 // the range of the budget that it takes, in bit/s

	choice []int // live layers within the wish, lowest first
	now    int   // position in choice of the target, or of its substitute
	plan   int   // position in choice that this allocation aims for
}

// Target returns the index of the layer that the subscription gets, or Paused.
// It changes only in Allocate.
func (s *Subscription) Target() int { return s.target - 1 }

// AwaitsUpgrade reports whether a later Allocate will raise the target even if nothing changes.
func (s *Subscription) AwaitsUpgrade() bool { return s.waits }

const (
	// stalledAfter is how far a layer's last packet may lag behind the most recent layer's. Since this is relative, a static
	// screen share stalls no layer.
	stalledAfter = time.Second
	// A higher layer must fit for minHold before the switch. That time grows after each upgrade that did not last.
	minHold, maxHold = time.Second, time.Minute
	steadyHold       = 10 * time.Second // after two such upgrades
	losingHold       = 30 * time.Second // in place of a shorter hold, see Budget.Losing
	lasting          = 10               // an upgrade that lasts this multiple of the hold counts as successful, as does one that lasts maxHold
	upgradeMargin    = 0.1              // the spare bandwidth required for an upgrade, as a fraction of the higher layer's bitrate
)

// Allocate chooses a layer and a share for each subscription. Without a limit,
// every subscription gets its requested layer. It sorts subs by priority.
func Allocate(now time.Duration, b Budget, subs []*Subscription) {
	slices.SortStableFunc(subs, func(x, y *Subscription) int { return cmp.Compare(y.Priority, x.Priority) })
	line := orUnlimited(b.Estimate)
	limit := min(line, orUnlimited(b.Ceiling))
	audio, screens := 0.0, 0
	for _, s := range subs {
		s.findChoices(b.Confirmed)
		if s.Audio {
			audio += s.cost(0)
		}
		if s.Priority == Screen {
			screens++
		}
	}
	budgetScreens(b, line-audio, subs)
	assignShares(line-audio, limit-audio, b, subs)
	left := limit - degradeToFit(now, b, audio, subs)
	left = upgrade(subs[:screens], left, b)
	for _, s := range subs[:screens] {
		left -= s.pacing.drain
	}
	left = upgrade(subs[screens:], left, b)
	shareStills(left, subs)
	limitLags(b, subs)
	sharePacing(b, line-audio, subs)
	for _, s := range subs {
		s.updateTarget(now, b)
	}
}

// upgrade spends left on higher layers, first on those that are being sent. It returns the rest.
func upgrade(subs []*Subscription, left float64, b Budget) float64 {
	best := 0
	for _, s := range subs {
		if s.Priority == Camera {
			best = max(best, s.now)
		}
	}
	left = raisePlans(subs, left, func(*Subscription, int) float64 { return 0 }, func(s *Subscription) int { return s.claim(b, best) })
	return raisePlans(subs, left, func(s *Subscription, to int) float64 {
		if b.Estimate > 0 && s.Layers[s.choice[to]].Bitrate == 0 {
			return math.Inf(1) // its bitrate is unknown
		}
		return upgradeMargin * s.cost(to)
	}, func(s *Subscription) int { return len(s.choice) - 1 })
}

// claim returns the position in choice that needs no margin. On a link, a speaker claims that of the best other camera,
// and keeps the claim while it waits for the upgrade.
func (s *Subscription) claim(b Budget, best int) int {
	if !b.Link || b.Losing || s.Priority != Speaker {
		return s.now
	}
	own := s.now
	if s.waits {
		own++
	}
	return min(max(own, best), len(s.choice)-1)
}

// Wanted returns the total bandwidth, in bit/s, at which one more subscription could be upgraded, or publishers could
// send more. It is 0 if a higher estimate would change nothing.
func Wanted(b Budget, subs []*Subscription) int {
	sum, heldBack, least := 0.0, 0.0, math.Inf(1)
	for _, s := range subs {
		sum += s.cost(s.plan)
		if s.degradation != whole {
			least = min(least, s.need)
			continue
		}
		if b.Ceiling > 0 && b.Estimate >= b.Ceiling {
			continue
		}
		if s.isHeldBack() || s.pacing.elastic {
			heldBack += s.cost(s.plan)
		}
		if next := s.plan + 1; next < len(s.choice) && s.cost(next) > 0 {
			least = min(least, (1+upgradeMargin)*s.cost(next)-s.cost(s.plan))
		}
	}
	wanted := sum + max(least, 0)
	if heldBack > 0 {
		wanted = min(wanted, float64(b.Estimate)+heldBack)
	}
	if b.Estimate == 0 || math.IsInf(wanted, 1) {
		return 0
	}
	return int(math.Round(wanted))
}

// Awaited returns the total bitrate after the upgrades that wait for their hold time, if one of them has failed before, and
// otherwise 0. It is also 0 on a shared line.
func Awaited(b Budget, subs []*Subscription) int {
	sum, isRetry := 0.0, false
	for _, s := range subs {
		sum += s.cost(s.plan)
		isRetry = isRetry || s.waits && s.hold > minHold
	}
	if !isRetry || b.Shared {
		return 0
	}
	return int(sum)
}

// raisePlans upgrades the plans one layer at a time, lowest first, up to limit and while left covers the cost plus
// margin. It returns the remaining bandwidth.
func raisePlans(subs []*Subscription, left float64, margin func(*Subscription, int) float64, limit func(*Subscription) int) float64 {
	for step := 1; ; step++ {
		higher := false
		for _, s := range subs {
			if limit(s) < step {
				continue
			}
			higher = true
			if s.plan != step-1 {
				continue
			}
			more := s.cost(step) - s.cost(step-1)
			if more+margin(s, step) <= left {
				s.plan = step
				left -= more
			}
		}
		if !higher {
			return left
		}
	}
}

// cost returns the bitrate of a position in choice.
func (s *Subscription) cost(at int) float64 {
	if at == 0 {
		return s.lowest(s.degradation)
	}
	if at >= len(s.choice) {
		return 0
	}
	return float64(s.Layers[s.choice[at]].Bitrate)
}

// findChoices lists the layers that the subscription can use.
func (s *Subscription) findChoices(limited bool) {
	s.choice, s.now, s.plan = s.choice[:0], 0, 0
	if len(s.Layers) == 0 || s.Wish.NoMore && !s.Audio {
		return
	}
	best := len(s.Layers) - 1
	if s.Wish.RID != "" && s.Layers[best].RID != "" { // an unnamed layer is not simulcast, and fulfils every wish
		best = max(0, slices.IndexFunc(s.Layers, func(l Layer) bool { return l.RID == s.Wish.RID }))
	}
	if s.Audio {
		best = 0
	}
	freshest := slices.MaxFunc(s.Layers, func(a, b Layer) int { return cmp.Compare(a.Last, b.Last) }).Last
	at := slices.IndexFunc(s.Layers, func(l Layer) bool { return l.RID == s.rid })
	for i, l := range s.Layers[:best+1] {
		most := stalledAfter
		if i <= at && at < len(s.Layers)-1 && limited {
			most *= 3 // encoders skip frames after a key frame, and the next layer may not fit
		}
		if !s.Audio && freshest-l.Last > most {
			continue
		}
		if s.target > 0 && i <= at {
			s.now = len(s.choice)
		}
		s.choice = append(s.choice, i)
	}
}

// updateTarget moves the target towards the plan.
func (s *Subscription) updateTarget(now time.Duration, b Budget) {
	if len(s.choice) == 0 {
		s.target, s.waits = 0, false
		return
	}
	switch alive := s.target > 0 && s.Layers[s.choice[s.now]].RID == s.rid; {
	case s.target == 0:
		s.since, s.raised, s.hold, s.now = now, now-lasting*minHold, minHold, s.plan
	case !alive || s.Wish.RID != s.wished.RID || s.Wish.Stills != s.wished.Stills || now-s.since < minHold:
		s.now = s.plan
	default:
		s.applyPlan(now, b)
	}
	if s.plan <= s.now {
		s.waits = false
	}
	s.wished = s.Wish
	s.target = s.choice[s.now] + 1
	s.rid = s.Layers[s.target-1].RID
}

// applyPlan downgrades immediately, and upgrades after the hold time.
func (s *Subscription) applyPlan(now time.Duration, b Budget) {
	kept := now - s.raised
	switch {
	case s.plan < s.now:
		if kept < lasting*minHold {
			s.hold = nextHold(s.hold, b)
		}
		s.now = s.plan
	case s.plan == s.now:
		if kept >= min(lasting*s.hold, maxHold) {
			s.hold = minHold
		}
	case !s.waits:
		s.waits, s.waiting = true, now
	case now-s.waiting >= s.hold && (!b.Losing || now-s.waiting >= losingHold):
		s.now, s.raised = s.plan, now
	}
}

// nextHold returns the hold time after a failed upgrade. One failure may be chance. After a second one, the line must prove
// steady, because each switch costs all viewers a key frame. No probe would test a link or a shared line during that time.
func nextHold(hold time.Duration, b Budget) time.Duration {
	next := min(2*hold, maxHold)
	if hold == minHold || b.Link || b.Shared {
		return next
	}
	return max(next, steadyHold)
}
