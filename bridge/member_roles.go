package bridge

import "time"

// A participant's SetRole and Permit become part of the target's attendance. Those of a service do not: a service
// applies a change of the target's credential, which decides again at the next join.

func (c SetRole) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	t := r.members.byID[c.Target]
	switch {
	case t == nil || t.waiting && !m.isAccessService():
		return Errorf(NotFound, "there is no such participant").WithReason("refusal.noParticipant")
	case c.Role == NoRole || c.Role > Moderator:
		return Errorf(BadRequest, "there is no such role")
	case c.Role < t.Role && r.protectsOwner(m, t):
		return errOwner("demoted")
	case c.Role > t.roleLimit():
		return Errorf(Forbidden, "this participant may not have that role").WithReason("refusal.role")
	case c.Role > m.Role && !m.Can.Has(c.Role.Permissions()&^t.Can):
		return Errorf(Forbidden, "you cannot grant permissions that you do not have").WithReason("refusal.grant")
	}
	r.assignRole(m, t, c.Role)
	return nil
}

// assignRole gives a role to all connections of t's person.
func (r *room) assignRole(m, t *member, role Role) {
	// A new role does not restore a permission that both the sender and the target have lost.
	can := role.Permissions() & (m.granted() | t.granted())
	proven := role == Moderator && (m.Proven || t.Proven)
	at := r.stamp()
	r.attendances.changePerson(t, (*Attendance).sharesPrivileges, func(a *Attendance, o *member) {
		a.Decided.Role = at
		a.Role, a.Added, a.Removed, a.Proven = role, 0, role.Permissions()&^can, proven
		a.Exclusive = a.Exclusive && role != Moderator
		if m.isService() {
			a.Base, a.Role, a.Removed = role, NoRole, 0
		}
		if o != nil && role <= o.roleLimit() {
			r.setPermissions(o, role, can|o.extra, m.actorIDForChange(o))
		}
	})
}

func (c Permit) apply(r *room, m *member) error {
	if c.For.IsZero() {
		c.Suspend = false
		return c.applyAs(r, m, m.Can)
	}
	actor := r.members.byID[c.For]
	switch {
	case !m.isService() || !m.Can.Has(Managing):
		return Errorf(Forbidden, "you cannot act for another participant")
	case actor == nil:
		return errNoMember()
	}
	a := &actor.attendance
	held := actor.Can | (actor.Role.Permissions()|actor.extra|a.Added)&^a.Removed
	switch {
	case !c.Suspend || c.Target != c.For:
		return c.applyAs(r, actor, held)
	case c.Add != 0 && c.Add&held == 0:
		return Errorf(Forbidden, "a moderator has withdrawn that permission").WithReason("refusal.withdrawn")
	case c.Add == PublishScreen && r.limitsScreen(actor, actor.Role):
		return errScreen()
	}
	r.setPermissions(actor, actor.Role, actor.granted()&^c.Remove|c.Add&held, ParticipantID{})
	return nil
}

// withdraws reports whether the target loses more than the publishing that it can resume itself.
func (c Permit) withdraws() bool {
	lost := c.Remove &^ c.Add
	return lost != 0 && (!c.Suspend || !(PublishAudio | PublishVideo | PublishScreen).Has(lost))
}

// applyAs executes the command for m, who can grant the permissions in held.
func (c Permit) applyAs(r *room, m *member, held Permissions) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	t, err := r.members.find(c.Target)
	if err != nil {
		return err
	}
	added := c.Add &^ t.Can
	switch {
	case !(t.roleLimit().Permissions() | t.extra).Has(added):
		return Errorf(Forbidden, "this participant may not be granted that permission").WithReason("refusal.notGrantable")
	case !held.Has(added):
		return Errorf(Forbidden, "you cannot grant permissions that you do not have").WithReason("refusal.grant")
	case c.withdraws() && r.protectsOwner(m, t):
		return errOwner("demoted")
	case c.Suspend:
		r.setPermissions(t, t.Role, t.granted()&^c.Remove|c.Add, m.actorID())
		return nil
	case m.isService():
		t.attendance.Added, t.attendance.Removed = t.attendance.Added&^c.Remove, t.attendance.Removed&^c.Add
		r.setPermissions(t, t.Role, t.granted()&^c.Remove|c.Add, m.actorID())
		return nil
	}
	c.applyToPerson(r, m, t, added)
	return nil
}

// applyToPerson stores a participant's decision in the attendances of t's person, and updates its connections.
func (c Permit) applyToPerson(r *room, m, t *member, added Permissions) {
	removed := c.Remove &^ c.Add
	lasting := removed
	if c.onlyEndsPresenting(r, t) {
		lasting = 0
	}
	at := r.stamp()
	r.attendances.changePerson(t, (*Attendance).sharesPrivileges, func(a *Attendance, o *member) {
		a.Decided.Role = at
		a.Added, a.Removed = a.Added&^removed|added, a.Removed&^added|lasting
		if o != nil {
			r.setPermissions(o, o.Role, o.granted()&^lasting|added&(o.roleLimit().Permissions()|o.extra), m.actorIDForChange(o))
		}
	})
}

// actorIDForChange is actorID for a Changed event about t. It is zero if t is waiting, because t does not know m then.
func (m *member) actorIDForChange(t *member) ParticipantID {
	if t.waiting {
		return ParticipantID{}
	}
	return m.actorID()
}

// setPermissions changes a participant's role and permissions, and ends the activities that are no longer
// permitted. It applies LimitScreens, so callers derive the permissions from Participant.granted and not from Can.
func (r *room) setPermissions(t *member, role Role, granted Permissions, by ParticipantID) {
	can, withheld := r.withholdScreen(t, role, granted)
	proven := role == Moderator && t.attendance.Proven
	if role == t.Role && can == t.Can && withheld == t.ScreenWithheld && proven == t.Proven {
		return
	}
	had, what := t.Can, RoleChanged
	t.Role, t.Can, t.ScreenWithheld, t.Proven = role, can, withheld, proven
	r.revokeStreams(t, by)
	if !can.Has(RaisingHand) && !t.Hand.IsZero() {
		t.storeHand(time.Time{})
		what |= HandChanged
	}
	r.announceChange(t, what, by)
	r.syncWaitingList(t, had)
	if role == Moderator {
		r.revealChat(func(o *member) bool { return o == t })
	}
	if r.current.Microphones.Value != nil {
		r.applyMutes(t, by)
	}
	r.syncCompanions(t)
}

// revokeStreams removes the tracks that a participant may no longer publish and the subscriptions that it may no
// longer have.
func (r *room) revokeStreams(t *member, by ParticipantID) {
	for _, p := range append([]*publication(nil), r.pubOrder...) {
		if !t.Can.Has(Subscribing) {
			r.removeSubscriber(p, t)
		}
		if p.owner != t {
			continue
		}
		cut := p.Publication
		for _, track := range tracks() {
			if !t.Can.Has(permissionFor(p.Source, track)) {
				cut.set(track, Absent)
			}
		}
		switch {
		case SamePublication(cut, p.Publication):
		case cut.Audio == Absent && cut.Video == Absent:
			r.unpublish(p)
		default:
			p.Publication = cut
			r.broadcast(PublicationChanged{Pub: cut, By: by})
			r.stopTalkingIfMuted(t)
		}
	}
}
