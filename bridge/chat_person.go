package bridge

// This file delivers a private message to a person in any room of the meeting; see Say.ToPerson.

// findConnection returns the member of a person that gets a private message: the latest one that is not away, if there is one.
func (t *memberTable) findConnection(person ParticipantID) (found *member) {
	for _, m := range t.order {
		if m.isInside() && m.Person() == person && (found == nil || found.Away || !m.Away) {
			found = m
		}
	}
	return found
}

// resolveRecipient returns the member for To, or nil for a message without one.
func (c Say) resolveRecipient(r *room, from *member) (*member, error) {
	if !c.ToPerson {
		return r.members.findRecipient(c.To)
	}
	to := r.members.findConnection(c.To)
	switch {
	case to == nil:
		return nil, Errorf(NotFound, "there is no such participant").WithReason("refusal.noParticipant")
	case to.Dialect != from.Dialect && (!to.In.IsZero() || !from.In.IsZero()): // its client may not know the sender
		return nil, Errorf(NotFound, "the participant is in a breakout room").WithReason("refusal.otherInGroup")
	}
	return to, nil
}

func (c Say) addPersons(said *Said, from, to *member) {
	if c.ToPerson {
		said.FromPerson, said.ToName = from.Person(), to.Name
	}
}

// isToPerson reports whether the message was sent with Say.ToPerson.
func (s Said) isToPerson() bool { return !s.FromPerson.IsZero() }
