package bridge

import "time"

// Each join is sent to every participant, so filling a webinar costs the square of its size in wakeups and writes.
// During such a burst, the reader is woken for many roster events at once. Any other event wakes it immediately, and
// the order of events never changes.
const (
	// rosterBurst is the number of roster events that wake the reader immediately. One more is earned each rosterGap.
	rosterBurst = 64
	rosterGap   = 100 * time.Millisecond
	// rosterDelay is how long the others wait, unless the node is short of CPU time; see wakeupQueue.
	rosterDelay = 500 * time.Millisecond
	// presenceDelay replaces rosterDelay in a burst of lost and restored connections, whose returns need the CPU time.
	presenceDelay = 3 * time.Second
	// maxReturnsWait limits awaitReturns. Sessions stay detached for as long.
	maxReturnsWait = time.Minute
)

// rosterPace is a token bucket for an outbox's roster events. The outbox's mutex guards it.
type rosterPace struct {
	refilled time.Time // when the bucket is full again
	pending  bool      // signalBatch will wake the reader

	detached ParticipantID // the reader's own ID while it has no client; otherwise zero
	returned ParticipantID // the reader's own ID during awaitReturns; otherwise zero
}

// skips reports whether an event only tells a detached session of another lost or restored connection. There is nothing to
// enforce, and a snapshot follows. When all connections are lost together, those are most of the events.
func (p *rosterPace) skips(e Event) bool {
	if p.detached.IsZero() {
		return false
	}
	c, ok := e.(Changed)
	return ok && c.P.ID != p.detached && c.Changes == PresenceChanged && IsRosterEvent(e)
}

func (o *Outbox) setDetached(self ParticipantID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.roster.detached = self
}

// IsRosterEvent reports whether an event is one that every participant causes for all others.
func IsRosterEvent(e Event) bool {
	switch e := e.(type) {
	case Joined, Left, Quality, Elsewhere, ChangedElsewhere:
		return true
	case Changed:
		common := PresenceChanged | HandChanged
		if e.P.Consent == ConsentYes { // a recorder must read any other answer immediately
			common |= ConsentChanged
		}
		isCommon := e.Changes != 0 && e.Changes&^common == 0
		return isCommon && e.P.ForcedMutes == 0 && e.P.In.IsZero()
	}
	return false
}

// urgency returns how an event counts for LagTimeout: 0 for a roster event, and otherwise 1.
func urgency(e Event) int {
	if IsRosterEvent(e) {
		return 0
	}
	return 1
}

// signalFor wakes the reader for an event, now or with a batch. The caller holds the mutex.
func (o *Outbox) signalFor(e Event) {
	p := &o.roster
	if o.woken || !IsRosterEvent(e) || o.unread > burst*o.size/2 {
		o.signal()
		return
	}
	if p.holds(e) {
		return
	}
	now := time.Now()
	debt := max(p.refilled.Sub(now), 0) + rosterGap
	p.refilled = now.Add(min(debt, rosterBurst*rosterGap))
	switch {
	case p.pending:
	case debt <= rosterBurst*rosterGap:
		o.signal()
	default:
		p.pending = true
		time.AfterFunc(batchDelay(e), o.queueBatch)
	}
}

func batchDelay(first Event) time.Duration {
	if isPresenceChange(first) {
		return presenceDelay
	}
	return rosterDelay
}

func isPresenceChange(e Event) bool {
	c, ok := e.(Changed)
	return ok && c.Changes == PresenceChanged
}

// awaitReturns makes the others' changes of presence wait, if the reader has returned early in a mass reconnection. On a slow
// node, the clients return too slowly to exhaust the token bucket, and for longer than presenceDelay.
func (o *Outbox) awaitReturns(self Participant, share *roomShare) {
	isProgram := self.Kind != Person && self.Kind != Guest || self.Attrs[AttrVia] != "" // it may act on a return
	if isProgram || !share.hasManyDetached() {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.roster.returned.IsZero() {
		o.watchReturns(share, time.Now().Add(maxReturnsWait))
	}
	o.roster.returned = self.ID
}

// holds reports whether awaitReturns applies to an event.
func (p *rosterPace) holds(e Event) bool {
	return !p.returned.IsZero() && isPresenceChange(e) && e.(Changed).P.ID != p.returned
}

// watchReturns wakes the reader when most clients have returned or left, or at the deadline.
func (o *Outbox) watchReturns(share *roomShare, deadline time.Time) {
	time.AfterFunc(presenceDelay, func() {
		if !o.Over() && share.hasManyDetached() && time.Now().Before(deadline) {
			o.watchReturns(share, deadline)
			return
		}
		o.mu.Lock()
		o.roster.returned = ParticipantID{}
		o.mu.Unlock()
		o.queueBatch()
	})
}

func (share *roomShare) hasManyDetached() bool { return share.detached.Load() >= rosterBurst }

func (o *Outbox) queueBatch() {
	if st := o.stall.session.Load(); st != nil {
		st.share.wakeups.add(o.signalBatch)
		return
	}
	o.signalBatch()
}

func (o *Outbox) signalBatch() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.roster.pending = false; o.unread > 0 {
		o.signal()
	}
}
