package bridge

// ErrRoomRemoved returns the error for a new participant of a room that has left the configuration.
func ErrRoomRemoved() error {
	return Errorf(RoomLocked, "the room admits no new participants: it was removed from the server's configuration").WithReason("refusal.locked")
}

// isNewcomer reports whether a joining member is a person who has not been in the meeting. It grants nothing, so a
// likely match suffices.
func (t *attendanceTable) isNewcomer(m *member) bool {
	known := m.Dependent || t.members.byID[m.ID] != nil
	v := visitorOf(m.Participant)
	t.each(func(o *Attendance, _ *member) {
		unnamed := v.Name == "" && v.From.IsValid() && v.From == o.Visitor.From // some clients send the name after joining
		known = known || unnamed || o.compare(&m.attendance, true) != otherPerson
	})
	return !known
}
