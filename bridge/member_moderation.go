package bridge

import (
	"cmp"
	"slices"
)

func (c Mute) check() error {
	mutesOnePublication := c.Once && !c.Publication.IsZero()
	changesForcedMute := c.Force || c.Off
	switch {
	case c.Track > Video || c.Source > Screen:
		return Errorf(BadRequest, "there is no such track")
	case c.Source == Screen && !changesForcedMute && !mutesOnePublication:
		return Errorf(BadRequest, "a screen share can only be force-muted")
	case c.Follow && changesForcedMute:
		return Errorf(BadRequest, "a forced mute needs a present participant")
	}
	return nil
}

func (c Mute) apply(r *room, m *member) error {
	if err := cmp.Or(m.checkPermission(MutingOthers), c.check()); err != nil {
		return err
	}
	if !c.Follow || len(c.Targets) == 0 {
		return c.applyToTargets(r, m)
	}
	present, err := c.followTargets(&r.attendances)
	if len(present) == 0 {
		return err
	}
	c.muteSuccessors(r, m, present)
	c.Targets = present
	return c.applyToTargets(r, m)
}

// muteSuccessors adds Once to an enforced mute of the members that the sender did not name, and so cannot mute itself.
func (c Mute) muteSuccessors(r *room, m *member, present []ParticipantID) {
	once := Mute{Source: c.Source, Track: c.Track, Once: true}
	for _, id := range present {
		if t := r.members.byID[id]; c.Enforce && !slices.Contains(c.Targets, id) && !t.Shows.Has(NoUnmuteSignal) {
			once.applyTo(r, m, t)
		}
	}
}

func (c Mute) applyToTargets(r *room, m *member) error {
	targets, err := r.members.findAll(c.Targets, func(t *member) bool { return t != m && t.Role < Moderator && m.isSameRoom(t) })
	if err != nil {
		return err
	}
	if c.Off && len(c.Targets) == 0 {
		r.attendances.liftAbsentMutes(c.Source, c.Track, r.stamp())
	}
	if len(c.Targets) == 1 && c.isForbidden(m, targets[0]) {
		return ErrUnproven("mute a participant on another server")
	}
	for _, t := range targets {
		c.applyTo(r, m, t)
	}
	return nil
}

// isForbidden reports whether the mute would act on another server, which m may not do. A puppet passes every mute on.
func (c Mute) isForbidden(m, t *member) bool {
	return m.actsOnlyLocally(t) && !c.Off && (c.onlyAsks() || t.Kind != Federated)
}

func (c Mute) onlyAsks() bool { return !c.Force && !c.Once }

func (c Mute) applyTo(r *room, m, t *member) {
	if c.isForbidden(m, t) {
		return
	}
	if c.turnsOff(t) {
		r.recordMute(t, c.Source, c.Track)
	}
	if c.Force || c.Off {
		r.forceMute(t, c.Source, c.Track, !c.Off, m.actorID())
	} else if c.Once {
		r.muteOnce(t, c, m.actorID())
	}
	needsRequest := c.onlyAsks() || t.Kind == Federated
	if !c.Off && needsRequest && !m.actsOnlyLocally(t) {
		r.sendTo(t, MuteAsked{By: m.actorIDFor(t), Track: c.Track, Enforced: c.Enforce && c.Track == Audio, Source: c.Source, Publication: c.Publication})
	}
}

func (c LowerHands) apply(r *room, m *member) error {
	if err := m.checkPermission(MutingOthers); err != nil {
		return err
	}
	targets, err := r.members.findAll(c.Targets, func(*member) bool { return true })
	if err != nil {
		return err
	}
	if len(c.Targets) == 0 {
		r.attendances.lowerAbsentHands()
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
	t := c.findTarget(r)
	if t == nil {
		return Errorf(NotFound, "there is no such participant").WithReason("refusal.noParticipant")
	}
	if len(c.Reason) > MaxName {
		return Errorf(BadRequest, "the reason is longer than %d bytes", MaxName)
	}
	var ban BanID
	if c.Ban {
		var err error
		if ban, err = r.banMember(m, t, c.Temporary && !r.spec.Keep); err != nil {
			return err
		}
	}
	isAbsent := !r.members.has(t)
	if c.Follow && !c.Ban && (t.Away || isAbsent && !r.wasRemoved(t.ID, t.attendance.Stay.Joined)) {
		r.attendances.addMissed(t, missedAction{kick: true})
	}
	if isAbsent {
		r.recordAbsentKick(t, c.Ban, ban)
	}
	c.removeConnections(r, m, t, ban)
	r.stopKickedAgent(m, t)
	r.removeHidden(func(o *member) bool { return o.observesFor(t) })
	return nil
}

// removeConnections removes t, and the other members to which its kick applies.
func (c Kick) removeConnections(r *room, m, t *member, ban BanID) {
	successor := t.ID
	if c.Follow {
		successor = r.attendances.follow(t.ID)
	}
	for _, o := range slices.Clone(r.members.order) {
		spared := o == m || c.Ban && r.protectsOwner(m, o) // the owner may share a browser with the banned guest
		isTarget := o == t || !spared && (o.ID == successor || c.alsoRemoves(o, t))
		if r.members.has(o) && isTarget {
			r.kickMember(m, o, Kicked{Banned: c.Ban, Reason: c.Reason}, ban)
		}
	}
}

// findTarget returns the member to remove, or a stand-in for a participant who has left. It may return nil.
func (c Kick) findTarget(r *room) *member {
	switch known := &r.attendances; {
	case c.Ban && c.Follow:
		return known.findBanEvidence(c.Target)
	case c.Ban:
		return known.findPerson(c.Target)
	case c.Follow:
		return known.findPerson(known.follow(c.Target))
	}
	return r.members.byID[c.Target]
}

// kickMember removes t on behalf of m. It completes the notice that t receives.
func (r *room) kickMember(m, t *member, notice Kicked, ban BanID) {
	notice.Local = m.actsOnlyLocally(t)
	if r.members.has(m) { // the sender may have removed itself
		notice.By = m.actorIDFor(t)
	}
	r.attendances.dropPrivileges(t, r.stamp())
	r.decided.addRemovals(Removal{ID: t.ID, At: r.stamp(), Banned: notice.Banned, Local: notice.Local, Ban: ban, Debriefed: notice.Debriefed})
	t.kick = notice
	r.sendTo(t, notice)
	r.remove(t, ByModerator, Errorf(Closed, "you have been removed from the room"))
}

// observesFor reports whether a hidden member may belong to the client of t.
func (m *member) observesFor(t *member) bool {
	sameGuest := t.attendance.Visitor.sharesAddress(m.attendance.Visitor) && !t.attendance.hasOtherKey(&m.attendance)
	return m.User == t.User && (m.User != "" || sameGuest)
}

// alsoRemoves reports whether the kick of t applies to another member. A connection that the person has abandoned by
// reloading would otherwise let the person return.
func (c Kick) alsoRemoves(o, t *member) bool {
	return c.Ban && o.isBannedWith(t) || o.Away && o.attends() && t.attendance.isPerson(&o.attendance)
}

func (c MoveTo) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	t, err := r.members.find(c.Target)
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
