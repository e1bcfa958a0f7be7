package bridge

import (
	"slices"
	"time"
)

func (c Mute) apply(r *room, m *member) error {
	if err := m.checkPermission(MutingOthers); err != nil {
		return err
	}
	switch {
	case c.Track > Video || c.Source > Screen:
		return Errorf(BadRequest, "there is no such track")
	case c.Source == Screen && !c.Force && !c.Off:
		return Errorf(BadRequest, "a screen share can only be force-muted")
	}
	targets, err := r.findAll(c.Targets, func(t *member) bool { return t != m && t.Role < Moderator && m.isSameRoom(t) })
	if err != nil {
		return err
	}
	if c.Off {
		r.liftAbsentMutes(c.Source, c.Track, func(v Visitor) bool {
			return len(c.Targets) == 0 || slices.ContainsFunc(targets, func(t *member) bool { return v.sameAccount(visitorOf(t.Participant)) })
		})
	}
	for _, t := range targets {
		if c.Force || c.Off {
			r.forceMute(t, c.Source, c.Track, !c.Off, m.actorID())
		} else {
			r.sendTo(t, MuteAsked{By: m.actorIDFor(t), Track: c.Track})
		}
	}
	return nil
}

// forceMute sets or lifts the forced mute of a track of a participant's camera or screen. It applies to every
// stream of that source, so republishing does not bypass it.
func (r *room) forceMute(t *member, src Source, track Track, on bool, by ParticipantID) {
	t.forceMuted[src][track] = on
	r.markDirty()
	if t.exportMutes() {
		r.announceChange(t, PresenceChanged, ParticipantID{})
	}
	for _, p := range r.pubOrder {
		if p.owner != t {
			continue
		}
		switch state, muted := p.State(track), t.forceMuted.covers(p.Source, track); {
		case muted && state != Absent:
			r.setTrack(p, track, ForceMuted, by)
		case !muted && state == ForceMuted:
			r.setTrack(p, track, Muted, by)
		}
	}
}

func (c SetRole) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	t, err := r.findMember(c.Target)
	if err != nil {
		return err
	}
	switch {
	case c.Role == NoRole || c.Role > Moderator:
		return Errorf(BadRequest, "there is no such role")
	case t.maxRole != NoRole && c.Role > t.maxRole:
		return Errorf(Forbidden, "this participant may not have that role")
	case c.Role > m.Role && !m.Can.Has(c.Role.Permissions()&^t.Can):
		return Errorf(Forbidden, "you cannot grant permissions that you do not have")
	}
	// A new role does not restore a permission that both the sender and the target have lost.
	r.setPermissions(t, c.Role, c.Role.Permissions()&(m.Can|t.Can)|t.extra, m.actorID())
	return nil
}

func (c Permit) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	t, err := r.findMember(c.Target)
	if err != nil {
		return err
	}
	can := t.Can&^c.Remove | c.Add
	switch added := can &^ t.Can; {
	case t.maxRole != NoRole && !(t.maxRole.Permissions() | t.extra).Has(added):
		return Errorf(Forbidden, "this participant may not be granted that permission")
	case !m.Can.Has(added):
		return Errorf(Forbidden, "you cannot grant permissions that you do not have")
	}
	r.setPermissions(t, t.Role, can, m.actorID())
	return nil
}

// setPermissions changes a participant's role and permissions, and ends the activities that are no longer
// permitted.
func (r *room) setPermissions(t *member, role Role, can Permissions, by ParticipantID) {
	if role == t.Role && can == t.Can {
		return
	}
	had, what := t.Can, RoleChanged
	t.Role, t.Can = role, can
	r.revokeStreams(t, by)
	if !can.Has(RaisingHand) && !t.Hand.IsZero() {
		t.Hand = time.Time{}
		what |= HandChanged
	}
	r.announceChange(t, what, by)
	r.syncWaitingList(t, had)
	for _, o := range r.order {
		if o.parent == t.ID {
			r.setPermissions(o, o.Role, o.Can&can, ParticipantID{})
		}
	}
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

func (c LowerHands) apply(r *room, m *member) error {
	if err := m.checkPermission(MutingOthers); err != nil {
		return err
	}
	targets, err := r.findAll(c.Targets, func(*member) bool { return true })
	if err != nil {
		return err
	}
	r.lowerHands(targets, m.actorID())
	return nil
}

// lowerHands lowers the raised hands among the targets.
func (r *room) lowerHands(targets []*member, by ParticipantID) {
	told := false
	for _, t := range targets {
		if t.Hand.IsZero() {
			continue
		}
		if !told {
			r.broadcast(HandsLowered{By: by})
			told = true
		}
		r.setHand(t, false, by)
	}
}

func (c Kick) apply(r *room, m *member) error {
	if err := m.checkPermission(Kicking); err != nil {
		return err
	}
	t := r.members[c.Target]
	if t == nil {
		return Errorf(NotFound, "there is no such participant")
	}
	if len(c.Reason) > MaxName {
		return Errorf(BadRequest, "the reason is longer than %d bytes", MaxName)
	}
	if c.Ban {
		if err := r.banMember(t); err != nil {
			return err
		}
	}
	t.kick = Kicked{By: m.actorIDFor(t), Banned: c.Ban, Reason: c.Reason}
	r.sendTo(t, t.kick)
	r.remove(t, ByModerator, Errorf(Closed, "you have been removed from the room"))
	if key, ok := banKeyOf(t.User, t.Remote); ok { // also remove the client's hidden memberships
		r.removeHidden(func(o *member) bool {
			same, known := banKeyOf(o.User, o.Remote)
			return known && same == key
		})
	}
	return nil
}

// banMember prevents a participant from rejoining.
func (r *room) banMember(t *member) error {
	keys := allBanKeys(t.Participant)
	if len(keys) == 0 {
		return nil
	}
	if _, already := r.banned[keys[0]]; !already && r.bans >= MaxBans {
		return Errorf(TooMany, "the room has reached its maximum number of bans")
	} else if !already {
		r.bans++
	}
	for _, key := range keys {
		r.banned[key] = struct{}{}
	}
	r.markDirty()
	return nil
}

func (LiftBans) apply(r *room, m *member) error {
	if err := m.checkPermission(Kicking); err != nil {
		return err
	}
	clear(r.banned)
	r.bans = 0
	r.markDirty()
	return nil
}

func (c MoveTo) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	t, err := r.findMember(c.Target)
	if err != nil {
		return err
	}
	id, err := Normalize(string(c.Room))
	if err != nil {
		return err
	}
	r.sendTo(t, Invited{By: m.actorIDFor(t), Room: id})
	return nil
}
