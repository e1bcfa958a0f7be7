package bridge

import (
	"cmp"
	"slices"
)

// MessageWaiting is the command that sends a notice to the participants who are in the waiting room now. It requires
// Admitting, and returns NotFound if there are none.
type MessageWaiting struct {
	Text string // at most MaxBreakoutMessage bytes
}

func (c MessageWaiting) apply(r *room, m *member) error {
	if err := cmp.Or(m.checkPermission(Admitting), checkAnnouncement(c.Text)); err != nil {
		return err
	}
	waiting := slices.DeleteFunc(slices.Clone(r.members.order), func(o *member) bool { return !o.waiting })
	if len(waiting) == 0 {
		return Errorf(NotFound, "the waiting room is empty").WithReason("command.waiting.empty")
	}
	notice := newAnnouncement("command.waiting.message", m.Name, c.Text)
	for _, o := range waiting {
		r.sendTo(o, notice.Event(o.ID))
	}
	return nil
}
