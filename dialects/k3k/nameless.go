package k3k

import (
	"context"
	"time"

	"dragoman/bridge"
)

// nameTime is how long the announcement of a participant without a name is delayed.
const nameTime = time.Second

// pendingMember is a participant who has not been announced yet. Clients of some dialects send their name after
// joining, and one k3k client keeps the first name that it receives.
type pendingMember struct {
	*member
	cancel func() // cancels the timeout
}

// awaitsName reports whether a participant may still send a name. ago is the time since it joined.
func awaitsName(p bridge.Participant, ago time.Duration) bool {
	return p.Name == "" && p.User == "" && p.Dialect != Name && ago < nameTime
}

// addPending delays the announcement of a participant for the rest of nameTime.
func (t *membership) addPending(p bridge.Participant, ago time.Duration) {
	t.pending[p.ID] = &pendingMember{newMember(p), t.s.c.After(nameTime-ago, func(ctx context.Context) error {
		return t.announcePending(ctx, p.ID)
	})}
}

// findMember returns an announced or pending member, or nil.
func (t *membership) findMember(id bridge.ParticipantID) *member {
	if h := t.pending[id]; h != nil {
		return h.member
	}
	return t.members[id]
}

// removePending removes a pending member and returns it, or nil.
func (t *membership) removePending(id bridge.ParticipantID) *member {
	h := t.pending[id]
	if h == nil {
		return nil
	}
	h.cancel()
	delete(t.pending, id)
	return h.member
}

// announcePending announces a pending member and its streams.
func (t *membership) announcePending(ctx context.Context, id bridge.ParticipantID) error {
	m := t.removePending(id)
	if m == nil {
		return nil
	}
	t.addMember(m)
	if err := t.s.send(nsControl, "joined", t.joinedPerson(m)); err != nil {
		return err
	}
	for _, sort := range sessionTypes() {
		if err := t.syncSession(ctx, m, sort); err != nil {
			return err
		}
	}
	return t.sendFocus()
}
