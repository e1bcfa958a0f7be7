package bridge

import "time"

// warnings is how long before its end a room says that it is near, longest first.
func warnings() [2]time.Duration { return [...]time.Duration{5 * time.Minute, time.Minute} }

// due returns when the clock has something to do next; without anything, in a
// while.
func (r *room) due() time.Time {
	next := time.Time{}
	sooner := func(t time.Time) {
		if !t.IsZero() && (next.IsZero() || t.Before(next)) {
			next = t
		}
	}
	sooner(r.clock.ends)
	sooner(r.clock.warn)
	sooner(r.clock.empty)
	sooner(r.clock.rejoin)
	for _, t := range r.clock.away {
		sooner(t)
	}
	if next.IsZero() && r.clock.armed.After(time.Now()) {
		return r.clock.armed
	}
	if next.IsZero() {
		return time.Now().Add(time.Hour)
	}
	return next
}

// started notes the first join ever, from which the time limit counts. Who joins
// first is not among the members yet, and learns of the end from its snapshot.
func (r *room) started(now time.Time) {
	r.clock.empty = time.Time{}
	if !r.joined.IsZero() {
		return
	}
	r.joined = now
	r.markDirty()
	if r.spec.Limit <= 0 {
		return
	}
	if end := now.Add(r.spec.Limit); r.clock.ends.IsZero() || end.Before(r.clock.ends) {
		r.endAt(end, now)
		r.tell(Ending{At: end})
	}
}

// endAt moves the end of the room; zero: none.
func (r *room) endAt(t, now time.Time) {
	r.clock.ends = t
	r.markDirty()
	r.warnNext(now)
}

func (r *room) warnNext(now time.Time) {
	r.clock.warn = time.Time{}
	if r.clock.ends.IsZero() {
		return
	}
	for _, before := range warnings() {
		if t := r.clock.ends.Add(-before); t.After(now) {
			r.clock.warn = t
			return
		}
	}
}

// emptied looks whether anybody is left. Nobody inside: the lock lifts, or nobody
// could. Nobody at all: the room's last time begins.
func (r *room) emptied(now time.Time) {
	r.unlockIfEmpty()
	if r.inside == 0 && r.waiting == 0 {
		r.emptySince = now
	}
	if r.inside == 0 && r.waiting == 0 && !r.spec.Keep {
		r.clock.empty = now.Add(r.spec.EmptyTimeout)
	}
}

func (c Touch) apply(r *room, m *member) error {
	if err := m.may(0); err != nil {
		return err
	}
	if r.clock.empty.IsZero() {
		return nil
	}
	grace := r.spec.EmptyTimeout
	if r.joined.IsZero() {
		grace = r.spec.NeverJoined
	}
	r.clock.empty = time.Now().Add(grace)
	return nil
}

// keepFor keeps a seat for a time without its client.
func (r *room) keepFor(m *member, grace time.Duration) {
	if r.clock.away == nil {
		r.clock.away = map[*member]time.Time{}
	}
	r.clock.away[m] = time.Now().Add(grace)
}
