package bridge

// This file has the rules for the owner and the co-hosts of a user's room (DECISIONS.md 47).

// isOwner relies on the main room in a breakout group, which lacks Spec.Owner.
func (r *room) isOwner(m *member) bool {
	return m.Owner || r.spec.Parent == "" && r.spec.isOwnedBy(m.EntitledUser())
}

// protectsOwner reports whether t is the room's owner, and m is another user or a guest. The server's own services act
// for the operator.
func (r *room) protectsOwner(m, t *member) bool {
	isServer := m.isService() && !m.isHiddenClient()
	return r.isOwner(t) && !r.isOwner(m) && !isServer
}

func errOwner(action string) error {
	return Errorf(Forbidden, "the owner of the meeting cannot be %s", action).WithReason("refusal.owner")
}

// TopicAccess is the topic of the Data event for RecheckAccess. Its From is zero, which no client can imitate.
const TopicAccess = "access/changed"

// RecheckAccess is the command that reports a new co-host to the members with Participant.AsGuest, including waiting
// ones. Only AccessService may send it.
type RecheckAccess struct {
	Owner UserID // to whom the room was transferred; empty: unchanged
}

func (c RecheckAccess) apply(r *room, m *member) error {
	if !m.isAccessService() {
		return Errorf(Forbidden, "you are not allowed to do that").WithReason("refusal.forbidden")
	}
	if c.Owner != "" {
		r.replaceOwner(c.Owner)
	}
	for _, o := range r.members.order {
		if o.AsGuest {
			r.sendTo(o, Data{To: o.ID, Topic: TopicAccess})
		}
	}
	return nil
}

func (r *room) replaceOwner(user UserID) {
	r.spec.Owner = AccountIssuer(user)
	r.changes.mark()
	for _, m := range r.members.order {
		if owns := m.EntitledUser() == user; owns != m.Owner {
			m.Owner = owns
			r.announceChange(m, RoleChanged, ParticipantID{})
		}
	}
}
