package bridge

import (
	"context"
	"time"
)

func (c Lock) apply(r *room, m *member) error {
	return r.setSwitch(m, func() { r.rejoining = nil }, &r.locked, c.On)
}

func (c AllowChat) apply(r *room, m *member) error {
	return r.setSwitch(m, nil, &r.spec.NoChat, !c.On)
}

func (c AllowHands) apply(r *room, m *member) error {
	return r.setSwitch(m, func() {
		if !c.On {
			r.lowerHands(r.order, m.actorID())
		}
	}, &r.spec.NoHands, !c.On)
}

// setSwitch sets a boolean room setting. If the value changes, it broadcasts RoomChanged and calls then, which may
// be nil.
func (r *room) setSwitch(m *member, then func(), what *bool, on bool) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	if *what == on {
		return nil
	}
	*what = on
	r.markDirty()
	r.broadcast(RoomChanged{Room: r.info(), By: m.actorID()})
	if then != nil {
		then()
	}
	return nil
}

func (c SetSecrets) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	secrets, err := checkSecrets(c.Secrets)
	if err != nil {
		return err
	}
	r.spec.Secrets = secrets
	r.secretsVersion++
	r.markDirty()
	r.broadcast(RoomChanged{Room: r.info(), By: m.actorID()})
	return nil
}

func (c Describe) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	title, about := r.spec.Title, r.spec.About
	if c.Title != nil {
		title = SingleLine(*c.Title)
	}
	if c.About != nil {
		about = *c.About
	}
	if err := checkTexts(title, about); err != nil {
		return err
	}
	if title != r.spec.Title || about != r.spec.About {
		r.spec.Title, r.spec.About = title, about
		r.markDirty()
		r.broadcast(RoomChanged{Room: r.info(), By: m.actorID()})
	}
	return nil
}

func (c SetEnd) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	now := time.Now()
	if !c.At.IsZero() && !c.At.After(now) {
		return Errorf(BadRequest, "the end time is in the past")
	}
	if !c.At.Equal(r.deadlines.ends) {
		r.setEnd(c.At, now)
		r.broadcast(Ending(c))
	}
	return nil
}

func (c SetMax) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	if c.Max < 0 {
		return Errorf(BadRequest, "the maximum number of participants must not be negative")
	}
	if c.Max != r.spec.Max {
		r.spec.Max = c.Max
		r.markDirty()
		r.broadcast(RoomChanged{Room: r.info(), By: m.actorID()})
	}
	return nil
}

func (c Record) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	switch {
	case c.On && !r.recording:
		r.setRecorder(m, m)
	case !c.On && r.recording:
		r.setRecorder(nil, m)
	}
	return nil
}

func (c CloseRoom) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	why := c.Reason
	if why == ByWish {
		why = ByEnd
	}
	if m.isService() {
		r.end(why)
	} else {
		r.endMeeting(why)
	}
	if r.over {
		r.followUp = func(context.Context) { <-r.quit } // the name is free when the command returns
	}
	return nil
}
