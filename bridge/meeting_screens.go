package bridge

// LimitScreens sets Info.ScreensLimited for all rooms of the meeting. The limit withholds PublishScreen from all present
// and future participants except moderators and presenters. A presenter is a person to whom a participant has given that
// permission with Permit. The command requires Managing.
type LimitScreens struct{ On bool }

func (c LimitScreens) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	if r.spec.Parent != "" {
		return Errorf(NotSupported, "screens can be limited only in the main room")
	}
	r.current.ScreensLimited = decide(r, c.On)
	r.noteRestriction(&r.current.ScreensLimitedIn, m, c.On)
	r.applyMeetingDecisions(m.actorID())
	return nil
}

// granted returns the permissions that the participant would have without LimitScreens.
func (p *Participant) granted() Permissions {
	if p.ScreenWithheld {
		return p.Can | PublishScreen
	}
	return p.Can
}

// WithheldPermissions returns the permissions that the participant lacks only because of LimitScreens. A credential for a
// later join must include them. Only the session's goroutine may call it.
func (s *Session) WithheldPermissions() Permissions {
	self := &s.state.route.self
	return self.granted() &^ self.Can
}

// limitsScreen reports whether LimitScreens applies to a member in the given role.
func (r *room) limitsScreen(m *member, role Role) bool {
	isExempt := role == Moderator || m.attendance.Added.Has(PublishScreen) || m.isService()
	return r.current.ScreensLimited.Value && !isExempt
}

// withholdScreen returns Participant.Can and Participant.ScreenWithheld for the granted permissions.
func (r *room) withholdScreen(m *member, role Role, granted Permissions) (can Permissions, withheld bool) {
	if granted.Has(PublishScreen) && r.limitsScreen(m, role) {
		return granted &^ PublishScreen, true
	}
	return granted, false
}

// initScreenLimit applies the limit to a member whose state the caller announces afterwards.
func (r *room) initScreenLimit(m *member) {
	m.Can, m.ScreenWithheld = r.withholdScreen(m, m.Role, m.granted())
}

// applyScreenLimit updates a member after a change of the limit.
func (r *room) applyScreenLimit(m *member) {
	if _, withheld := r.withholdScreen(m, m.Role, m.granted()); withheld != m.ScreenWithheld {
		r.setPermissions(m, m.Role, m.granted(), ParticipantID{})
	}
}

// onlyEndsPresenting reports whether the command puts t under the limit again, so that t may share when the limit ends.
func (c Permit) onlyEndsPresenting(r *room, t *member) bool {
	initial := (t.Role.Permissions() | t.extra) &^ t.grant.Without
	return r.current.ScreensLimited.Value && c.Remove == PublishScreen && t.Role < Moderator && initial.Has(PublishScreen)
}
