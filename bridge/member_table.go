package bridge

import (
	"slices"
	"time"
)

// memberTable holds the members of a room.
type memberTable struct {
	byID     map[ParticipantID]*member
	order    []*member // oldest first
	inside   int       // members that are neither hidden nor waiting
	waiting  int       // members in the waiting room
	lastJoin time.Time

	lastNodeLoss time.Time // when a member was last found missing because of its node
}

// has reports whether m is still a member: it has neither left nor been replaced.
func (t *memberTable) has(m *member) bool { return t.byID[m.ID] == m }

// find returns a member that is not waiting, or NotFound.
func (t *memberTable) find(id ParticipantID) (*member, error) {
	m := t.byID[id]
	if m == nil || m.waiting {
		return nil, Errorf(NotFound, "there is no such participant").WithReason("refusal.noParticipant")
	}
	return m, nil
}

// findAll returns the members with the given ids or, without ids, all visible members that match.
func (t *memberTable) findAll(ids []ParticipantID, match func(*member) bool) ([]*member, error) {
	if len(ids) == 0 {
		var all []*member
		for _, m := range t.order {
			if !m.waiting && !m.Kind.Hidden() && match(m) {
				all = append(all, m)
			}
		}
		return all, nil
	}
	all := make([]*member, 0, len(ids))
	for _, id := range ids {
		m, err := t.find(id)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(all, m) {
			all = append(all, m)
		}
	}
	return all, nil
}

// findRecipient returns the member with the given id, or nil for the zero id, which addresses the whole room.
func (t *memberTable) findRecipient(id ParticipantID) (*member, error) {
	if id.IsZero() {
		return nil, nil
	}
	m, err := t.find(id)
	if err == nil && !m.In.IsZero() {
		return nil, Errorf(NotFound, "the participant is in a breakout room").WithReason("refusal.otherInGroup")
	}
	return m, err
}

// insertByAge adds a member at the position of its join time.
func (t *memberTable) insertByAge(m *member) {
	t.byID[m.ID] = m
	if m.Joined.After(t.lastJoin) {
		t.lastJoin = m.Joined
	}
	i := slices.IndexFunc(t.order, func(o *member) bool { return o.Joined.After(m.Joined) })
	if i < 0 {
		i = len(t.order)
	}
	t.order = slices.Insert(t.order, i, m)
}

// uniqueJoinTime makes join times strictly increasing, so that a room reopened on another node can restore the
// join order. The result is after floor.
func (t *memberTable) uniqueJoinTime(at time.Time, floor Stamp) time.Time {
	if at = floor.after(at); !at.After(t.lastJoin) {
		at = t.lastJoin.Add(1)
	}
	t.lastJoin = at
	return at
}

// isService reports whether a member is an internal service; see JoinRequest.isTrustedService.
func (m *member) isService() bool { return m.isUnseen() && m.maxRole != NoRole }
