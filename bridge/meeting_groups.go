package bridge

import (
	"cmp"
	"maps"
	"time"
)

// This file has the room's side of moving. A participant in a breakout group has two memberships: the one in the main
// room holds its role, forced mutes and place in the maximum, and the one in the group's room holds its streams.

// Transfer is the command that moves a participant to another room, as Session.Move does. It requires Managing. The
// command returns before the move; see Session.Transfer. A refusal by the target room is reported with MoveFailed.
type Transfer struct {
	Target ParticipantID
	Room   RoomID
	// Role admits the participant with this role and without credentials; see Grant.ReplacesPassword. With NoRole the
	// participant needs a room that requires no password or invitation. Only an internal service may set it.
	Role Role
	// ID is the participant's id in the target room; zero keeps the id. Only an internal service may set it, and only
	// for a participant with ShowsMoves.
	ID ParticipantID
	// Create opens the target room if it is neither running nor defined. Only an internal service may set it.
	Create *Spec
}

// Events that concern moving.
type (
	// Elsewhere reports that a participant has entered or left another room of the same meeting. P.In is that room: a
	// group, or zero for the main room.
	Elsewhere struct {
		P      Participant
		Gone   bool
		Kicked bool // with Gone: a moderator or a revocation has removed the participant
		Banned bool // with Kicked
	}
	// ChangedElsewhere reports that a participant in another room of the meeting has a new name, role or hand.
	ChangedElsewhere struct{ P Participant }
	// MoveFailed notifies participants with Managing that a participant stays in its room.
	MoveFailed struct {
		ID   ParticipantID
		Name string
		Code Code
		Text string // the reason; safe to show to users

		Reason *Notice // see Error
	}
	// MoveOrdered passes a Transfer to the target's session, which executes it. Dialects do not receive it.
	MoveOrdered struct{ Order Transfer }
)

// ShownElsewhere selects the changes that cause ChangedElsewhere.
const ShownElsewhere = NameChanged | RoleChanged | HandChanged

// Err returns why the move has failed.
func (e MoveFailed) Err() error { return &Error{Code: e.Code, Msg: e.Text, Reason: e.Reason} }

func (Elsewhere) key() string        { return "" }
func (ChangedElsewhere) key() string { return "" }
func (MoveFailed) key() string       { return "" }
func (MoveOrdered) key() string      { return "move" }

// Commands that only a session sends, on its own behalf.
type (
	// ReportGroup notifies the main room that the sender has entered a group, or returns from one. Its streams in the
	// main room end.
	ReportGroup struct{ Group GroupID }
	// ReportMoveFailure broadcasts MoveFailed for the sender.
	ReportMoveFailure struct {
		Code   Code
		Text   string
		Reason *Notice
	}
	// SyncGroup applies the sender's state in the main room, and that room's settings, to a group's room.
	SyncGroup struct {
		Self     Participant
		Settings Settings

		ChatSparesModerators bool // see Info
	}
)

func (c Transfer) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	t, err := r.members.find(c.Target)
	if err != nil {
		return err
	}
	if c.Room, err = Normalize(string(c.Room)); err != nil {
		return err
	}
	if err := cmp.Or(c.check(r, m, t), t.checkMovable()); err != nil {
		return err
	}
	r.sendTo(t, MoveOrdered{Order: c})
	return nil
}

func (c Transfer) check(r *room, m, t *member) error {
	bypassesRules := c.Role != NoRole || !c.ID.IsZero() || c.Create != nil
	switch {
	case c.Room == r.id:
		return errSameRoom()
	case r.spec.Parent != "":
		return Errorf(NotSupported, "a participant in a breakout room can be moved only from the main room").WithReason("refusal.moveFromGroup")
	case c.Role > Moderator:
		return Errorf(BadRequest, "there is no such role")
	case !m.isService() && bypassesRules:
		return Errorf(Forbidden, "you cannot bypass the rules of another room")
	case !c.ID.IsZero() && !t.Shows.Has(ShowsMoves):
		return errFixedID()
	case t.Away:
		return Errorf(Unavailable, "the participant is disconnected; try again later").WithReason("refusal.disconnected")
	}
	return nil
}

func errSameRoom() error {
	return Errorf(BadRequest, "the participant is already in that room").WithReason("refusal.sameRoom")
}

func errFixedID() error {
	return Errorf(NotSupported, "the participant's client cannot change its id without reconnecting")
}

// checkMovable returns NotSupported if the server cannot move a member.
func (m *member) checkMovable() error {
	switch {
	case m.Kind.Hidden():
		return Errorf(NotSupported, "a hidden participant cannot be moved")
	case m.IsRemote():
		return Errorf(NotSupported, "a participant on another server cannot be moved").WithReason("refusal.moveRemote")
	case m.grant.Captions:
		return Errorf(NotSupported, "the caption agent cannot be moved: each room gets its own").WithReason("refusal.moveAgent")
	}
	return nil
}

func (r *room) reportMoveFailure(m *member, err error) {
	r.count.movesFailed.Add(1)
	e := MoveFailed{ID: m.ID, Name: m.Name, Code: CodeOf(err), Text: MessageOf(err), Reason: new(ReasonOf(err))}
	r.broadcastIf(e, func(o *member) bool { return o.Can.Has(Managing) })
}

func (c ReportMoveFailure) apply(r *room, m *member) error {
	if !m.Kind.Hidden() {
		r.reportMoveFailure(m, &Error{Code: c.Code, Msg: c.Text, Reason: c.Reason})
	}
	return nil
}

func (c ReportGroup) apply(r *room, m *member) error {
	if err := cmp.Or(m.checkPermission(0), r.breakouts.checkGroup(c.Group)); err != nil {
		return err
	}
	r.setGroup(m, c.Group)
	m.minTicket = r.version
	return nil
}

// setGroup records the group that a member is in. The events also go to the member, because its node may have no
// other member from which to update its copy of the room.
func (r *room) setGroup(m *member, group GroupID) {
	was := m.Participant
	if was.In == group {
		return
	}
	m.In, m.Talking, m.Hand = group, false, time.Time{}
	m.dropStreamNotice()
	m.endStay()
	r.startReading(m)
	r.changes.markSoon()
	m.exportMutes()
	r.releaseMember(m)
	if m.isInside() {
		r.announceGroupChange(was, m.Participant, nil)
	}
	r.sendTo(m, Changed{P: m.Participant, Changes: ParticipantChanges(was, m.Participant)})
}

// announceGroupChange notifies all members except skip. The observer is not notified, because the participant stays
// in the meeting.
func (r *room) announceGroupChange(was, is Participant, skip *member) {
	observer := r.observer
	r.observer = nil
	if !was.In.IsZero() {
		r.broadcastExcept(skip, Elsewhere{P: was, Gone: true})
	} else {
		if r.speaker == is.ID {
			r.speaker = ParticipantID{}
		}
		r.broadcastExcept(skip, Left{P: is, Reason: ByMove})
	}
	if is.In.IsZero() {
		r.broadcastExcept(skip, Joined{P: is})
	} else {
		r.broadcastExcept(skip, Elsewhere{P: is})
	}
	r.observer = observer
}

// changesGroup reports whether m is a client that reconnects to change between the rooms of a meeting. It then keeps
// the role of its old membership and does not wait again.
func (r *room) changesGroup(m, old *member) bool {
	if r.breakouts == nil || old == nil {
		return false
	}
	sameGrant := m.maxRole == old.maxRole && m.extra == old.extra && m.attendance.Grant == old.attendance.Grant
	return sameGrant && old.isInside() && m.choosesGroup()
}

// isOvertakenBy reports whether a session that joins a group was replaced during its move, and its successor has arrived
// first. present may be nil.
func (m *member) isOvertakenBy(present *member) bool {
	isConnected := present != nil && !present.Away && !present.nodeLost()
	return isConnected && m.mainVersion < present.mainVersion
}

func (m *member) choosesGroup() bool { return m.Shows.Has(ShowsBreakouts) && m.checkMovable() == nil }

// placeInGroup sets the group of a joining member, whose person was last assigned to the given one. A client that chooses
// its group has it in m.In, unless it has reloaded and has only its key.
func (r *room) placeInGroup(m *member, last GroupID) {
	isNew := r.members.byID[m.ID] == nil && r.breakouts.GroupOf(m.ID).IsZero()
	hasOnlyKey := isNew && m.In.IsZero() && m.attendance.Key != ""
	switch {
	case m.choosesGroup() && !hasOnlyKey:
		r.assign(m.ID, m.In, ParticipantID{})
	case isNew && m.checkMovable() == nil:
		r.assign(m.ID, last, ParticipantID{})
	}
	m.In = GroupID{}
	if !m.waiting {
		m.In = r.breakouts.GroupOf(followedID(m.Participant))
	}
}

// followedID returns the participant whose assignment applies to p. It is zero for a hidden participant other than a player.
func followedID(p Participant) ParticipantID {
	if p.isUnseen() {
		return ParticipantID{}
	}
	return p.listedID()
}

func (c SyncGroup) apply(r *room, m *member) error {
	if r.spec.Parent == "" {
		return Errorf(NotSupported, "the room is not a breakout room")
	}
	before := m.Participant
	m.Name, m.Attrs = c.Self.Name, maps.Clone(c.Self.Attrs)
	m.setPersonID(c.Self.PersonID)
	if a := &m.attendance; a.Voter != c.Self.Voter || a.Origin != c.Self.Origin { // a participant in the main room has neither
		a.Voter, a.Origin = c.Self.Voter, c.Self.Origin
		r.recognizeInGroup(m)
	}
	if m.attendance.Proven = c.Self.Proven; c.Self.Consent == ConsentNo {
		r.setConsent(m, ConsentNo, ParticipantID{})
	}
	r.setPermissions(m, c.Self.Role, c.Self.Can, ParticipantID{})
	if what := ParticipantChanges(before, m.Participant) & (NameChanged | AttrsChanged); what != 0 {
		r.announceChange(m, what, ParticipantID{})
	}
	for _, src := range [...]Source{Camera, Screen} {
		for _, t := range tracks() {
			if on := c.Self.ForcedMutes&muteBit(src, t) != 0; on != (m.attendance.Mutes&muteBit(src, t) != 0) {
				r.forceMute(m, src, t, on, ParticipantID{})
			}
		}
	}
	r.setChatSwitch(c.Settings.NoChat, c.ChatSparesModerators, ParticipantID{})
	if s := groupSettings(c.Settings, r.spec.Title); s != r.spec.Settings {
		r.spec.Settings = s
		r.changes.mark()
		r.broadcast(RoomChanged{Room: r.info()})
		if s.NoHands {
			r.lowerHands(r.members.order, ParticipantID{})
		}
	}
	return nil
}

// groupSettings derives a group's settings from those of the main room, which alone admits and counts participants and
// limits the time.
func groupSettings(s Settings, name string) Settings {
	s.Title, s.About, s.Home, s.Unlisted = name, "", "", true
	s.Default, s.Max, s.Limit, s.WaitingRoom = Listener, max(s.Max, DefaultMax), 0, false
	return s
}

// isSameRoom reports whether a command without targets, sent by m, applies to t. That of a service applies to all
// rooms of the meeting.
func (m *member) isSameRoom(t *member) bool { return m.In == t.In || m.isService() }
