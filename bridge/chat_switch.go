package bridge

func (c AllowChat) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	r.confirmRestriction(&r.current.NoChatIn, m)
	r.setChatSwitch(!c.On, !c.On && c.SpareModerators, m.actorID())
	return nil
}

func (r *room) setChatSwitch(off, sparesModerators bool, by ParticipantID) {
	if off == r.spec.NoChat && sparesModerators == r.chatSparesModerators() {
		return
	}
	r.spec.NoChat = off
	r.decided.ChatSpares = decide(r, sparesModerators)
	r.broadcast(RoomChanged{Room: r.info(), By: by})
}

func (r *rules) chatSparesModerators() bool { return r.spec.NoChat && r.decided.ChatSpares.Value }

// AllowsChat reports whether the room's switch allows a message between two roles. to is NoRole unless it is private.
func (i Info) AllowsChat(from, to Role) bool {
	return !i.NoChat || i.ChatSparesModerators && (from == Moderator || to == Moderator)
}

// chatRole returns a member's role for AllowsChat. It accepts nil. A hidden participant may post the messages of any user.
func (m *member) chatRole() Role {
	if m == nil || m.Kind.Hidden() {
		return NoRole
	}
	return m.Role
}

// mayChat returns an error if a member may not chat with a participant or, for the zero id, with the room.
func (r *room) mayChat(m *member, to ParticipantID) error {
	needs := Chatting
	if !to.IsZero() {
		needs = ChattingPrivately
	}
	if err := m.checkPermission(needs); err != nil {
		return err
	}
	if r.spec.NoChat && !r.info().AllowsChat(m.chatRole(), r.members.byID[to].chatRole()) {
		return Errorf(NotSupported, "chat is switched off").WithReason("refusal.chatOff")
	}
	return nil
}
