package k3k

import (
	"context"
	"time"

	"dragoman/bridge"
)

// nameTime is how long a nameless participant is held back.
const nameTime = time.Second

// held is a participant who has not been announced yet. Clients of some dialects send their name
// after joining, and one k3k client keeps the first name that it is told.
type held struct {
	*member
	cancel func() // cancels the timeout
}

// nameless reports whether a participant who joined that long ago may still send a name.
func nameless(p bridge.Participant, ago time.Duration) bool {
	return p.Name == "" && p.User == "" && p.Dialect != Name && ago < nameTime
}

// hold holds a participant back for the rest of nameTime.
func (t *seat) hold(p bridge.Participant, ago time.Duration) {
	t.held[p.ID] = &held{newMember(p), t.s.c.After(nameTime-ago, func(ctx context.Context) error {
		return t.show(ctx, p.ID)
	})}
}

// known returns a member, whether announced or held, or nil.
func (t *seat) known(id bridge.ParticipantID) *member {
	if h := t.held[id]; h != nil {
		return h.member
	}
	return t.members[id]
}

// forget removes a held member and returns it, or nil.
func (t *seat) forget(id bridge.ParticipantID) *member {
	h := t.held[id]
	if h == nil {
		return nil
	}
	h.cancel()
	delete(t.held, id)
	return h.member
}

// show announces a held member and its streams.
func (t *seat) show(ctx context.Context, id bridge.ParticipantID) error {
	m := t.forget(id)
	if m == nil {
		return nil
	}
	t.add(m)
	if err := t.s.say(nsControl, "joined", t.arrival(m)); err != nil {
		return err
	}
	for _, sort := range sorts() {
		if err := t.review(ctx, m, sort); err != nil {
			return err
		}
	}
	return t.tellFocus()
}
