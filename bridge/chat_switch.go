package bridge

func (c AllowChat) apply(r *room, m *member) error {
	return r.setSwitch(m, nil, &r.spec.NoChat, !c.On)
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
	if r.spec.NoChat {
		return Errorf(NotSupported, "chat is switched off")
	}
	return nil
}
