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
func (ms *membership) addPending(p bridge.Participant, ago time.Duration) {
	ms.pending[p.ID] = &pendingMember{newMember(p), ms.handler.conn.After(nameTime-ago, func(ctx context.Context) error {
		return ms.announcePending(ctx, p.ID)
	})}
}

// changeMember applies a change to an announced or pending member. It returns the result, or nil if there is no such
// member.
func (ms *membership) changeMember(id bridge.ParticipantID, change func(*member)) *member {
	if h := ms.pending[id]; h != nil {
		change(h.member)
		return h.member
	}
	was := ms.members.Get(id)
	if was == nil {
		return nil
	}
	m := *was
	change(&m)
	return ms.members.Put(id, m)
}

// removePending removes a pending member and returns it, or nil.
func (ms *membership) removePending(id bridge.ParticipantID) *member {
	h := ms.pending[id]
	if h == nil {
		return nil
	}
	h.cancel()
	delete(ms.pending, id)
	return h.member
}

// announcePending announces a pending member and its streams.
func (ms *membership) announcePending(ctx context.Context, id bridge.ParticipantID) error {
	m := ms.removePending(id)
	if m == nil {
		return nil
	}
	ms.addMember(m)
	if err := ms.sendJoined(m); err != nil {
		return err
	}
	for _, sort := range sessionTypes() {
		if err := ms.syncSession(ctx, m, sort); err != nil {
			return err
		}
	}
	return ms.sendFocus()
}
