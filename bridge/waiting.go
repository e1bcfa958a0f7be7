package bridge

import (
	"slices"
	"time"
)

// admitting tells a member whose permissions were had until now about those who
// wait, if it may know now and could not, or could and may not any more.
func (r *room) admitting(m *member, had Permissions) {
	can := m.Can.Has(Admitting)
	if m.waiting || can == had.Has(Admitting) {
		return
	}
	for _, o := range slices.Clone(r.order) {
		if o.waiting && !o.admitted {
			r.tellOne(m, Knocked{P: o.Participant, Gone: !can})
		}
	}
}

// sendOut notes that somebody has to wait whenever it comes, or takes that back.
func (r *room) sendOut(m *member, on bool) {
	key, ok := banKeyOf(m.User, m.Remote)
	if _, sent := r.sent[key]; !ok || sent == on || on && len(r.sent) >= MaxBans {
		return
	}
	if on {
		r.sent[key] = struct{}{}
	} else {
		delete(r.sent, key)
	}
	r.markDirty()
}

// letIn lets one who waits enter.
func (r *room) letIn(m *member) {
	m.admitted = true
	r.sendOut(m, false)
	r.tellOne(m, Admitted{})
	r.knocked(m, true)
}

func (c Enter) apply(r *room, m *member) error {
	switch {
	case !m.waiting:
		return nil // done before
	case !m.admitted:
		return Errorf(Forbidden, "you have not been admitted from the waiting room yet")
	case r.full():
		return r.errFull()
	}
	m.Joined = r.uniqueJoinTime(time.Now())
	r.started(m.Joined)
	m.waiting, m.admitted = false, false
	r.waiting--
	r.inside++
	r.unsaved = r.unsaved || r.locked
	r.gone = RemoveDeparted(r.gone, m.ID)
	// Those who were here first are older.
	r.order = append(slices.DeleteFunc(r.order, func(o *member) bool { return o == m }), m)
	r.tellOthers(m, Joined{P: m.Participant})
	r.tellOne(m, Entered{At: r.snapshot(m)})
	return nil
}

func (c Admit) apply(r *room, m *member) error {
	if err := m.may(Admitting); err != nil {
		return err
	}
	t := r.members[c.Target]
	switch {
	case t == nil:
		return Errorf(NotFound, "there is no such participant")
	case !t.waiting || t.admitted && c.OK:
		return nil // done before
	case c.OK:
		r.letIn(t)
	default:
		r.tellOne(t, Kicked{By: m.byTo(t)})
		r.remove(t, Refused, Errorf(Closed, "you were not admitted to the room"))
	}
	return nil
}

func (c SendToWaiting) apply(r *room, m *member) error {
	if err := m.may(Admitting); err != nil {
		return err
	}
	t := r.members[c.Target]
	switch {
	case t == nil:
		return Errorf(NotFound, "there is no such participant")
	case t.Kind.Hidden():
		return Errorf(NotSupported, "this participant cannot be moved to the waiting room")
	case t.waiting && !t.admitted:
		return nil // done before
	case t.waiting:
		t.admitted = false
		r.sendOut(t, true)
		r.tellOne(t, Knocked{P: t.Participant})
		r.knocked(t, false)
		return nil
	}
	t.Talking, t.Hand = false, time.Time{}
	away, lost := r.clock.away[t]
	r.forget(t)
	if lost {
		r.clock.away[t] = away
	}
	t.waiting = true
	r.unsaved = r.unsaved || r.locked
	r.waiting++
	r.sendOut(t, true)
	r.removeHidden(func(o *member) bool { return o.of == t.ID })
	r.tellGone(t, false, ByModerator)
	r.tellOne(t, Knocked{P: t.Participant})
	r.knocked(t, false)
	return nil
}

func (c SetWaitingRoom) apply(r *room, m *member) error {
	if err := m.may(Managing); err != nil {
		return err
	}
	if r.spec.WaitingRoom == c.On {
		return nil
	}
	r.spec.WaitingRoom = c.On
	clear(r.sent)
	r.markDirty()
	r.tell(RoomChanged{Room: r.info(), By: m.by()})
	for _, o := range slices.Clone(r.order) {
		if !c.On && o.waiting && !o.admitted {
			r.letIn(o)
		}
	}
	return nil
}
