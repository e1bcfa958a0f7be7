package bridge

import (
	"log/slog"
	"time"
)

func newRoom(s Spec, mailbox int, log *slog.Logger, count *counters) *room {
	r := &room{
		id:       s.ID,
		spec:     s,
		made:     s.Maker,
		log:      log.With("room", string(s.ID)),
		count:    count,
		requests: make(chan request, mailbox),
		quit:     make(chan struct{}),
		members:  map[ParticipantID]*member{},
		pubs:     map[PublicationID]*publication{},
		docs:     map[string]Doc{},
		banned:   map[banKey]struct{}{},
		sent:     map[banKey]struct{}{},
		created:  time.Now(),
	}
	if !s.Keep {
		r.clock.empty = r.created.Add(s.NeverJoined)
	}
	r.endAt(s.Ends, r.created)
	r.idle.Store(true)
	return r
}

// loop is the life of the room. Whoever runs it sees to it that the room is found
// by nobody and then closes quit.
func (r *room) loop(stop <-chan struct{}) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for !r.over {
		r.saveCheckpoint()
		if next := r.due(); next != r.clock.armed {
			r.clock.armed = next
			timer.Reset(time.Until(next))
		}
		select {
		case l := <-r.requests:
			a := r.serve(l)
			r.noteIdle() // who gets the answer may make the next room at once
			l.done <- a
		case <-timer.C:
			r.clock.armed = time.Time{}
			r.expire(time.Now())
			r.flush()
		case <-stop:
			r.end(ByShutdown)
		}
		r.dropSlow()
		r.noteIdle()
	}
	r.finish()
}

func (r *room) noteIdle() { r.idle.Store(r.inside+r.waiting == 0) }

// serve does what a request asks for.
func (r *room) serve(l request) answer {
	defer r.flush()
	if l.call != nil {
		return answer{err: l.call(r)}
	}
	r.count.commands.Add(1)
	if r.members[l.from.ID] != l.from {
		return answer{err: Errorf(Closed, "you are not in the room any more")}
	}
	r.rest = nil
	err := l.cmd.apply(r, l.from)
	if err != nil {
		r.count.refused.Add(1)
	}
	rest, saved := r.rest, r.saveCheckpoint()
	if rest == nil {
		rest = saved
	}
	return answer{err, rest}
}

// finish tells everybody that the room is over.
func (r *room) finish() {
	r.count.participants.Add(-int64(len(r.members)))
	if r.handedOver {
		return
	}
	r.version++
	for _, m := range r.order {
		m.out.Push(Ended{Reason: r.why})
		m.out.End(Errorf(Closed, "the room has ended"))
	}
}

// dropSlow removes those whose outbox has overflowed. That tells the others, so
// that more may overflow.
func (r *room) dropSlow() {
	for len(r.slow) > 0 {
		m := r.slow[0]
		r.slow = r.slow[1:]
		if r.members[m.ID] == m {
			r.remove(m, TooSlow, Errorf(Lagged, "the connection is too slow for this room"))
		}
	}
	r.slow = nil
}

// expire does what is due.
func (r *room) expire(now time.Time) {
	past := func(t time.Time) bool { return !t.IsZero() && !now.Before(t) }
	for _, m := range append([]*member(nil), r.order...) { // in a fixed order
		if t, ok := r.clock.away[m]; ok && past(t) {
			r.remove(m, ByLoss, Errorf(Closed, "the connection was lost for too long"))
		}
	}
	if past(r.clock.rejoin) {
		r.expireRejoining()
	}
	switch {
	case past(r.clock.ends):
		r.endMeeting(ByTimeLimit)
	case past(r.clock.empty):
		r.end(Unused)
	case past(r.clock.warn):
		r.warnNext(now)
		r.tell(Ending{At: r.clock.ends})
	}
}
