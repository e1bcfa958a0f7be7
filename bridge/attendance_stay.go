package bridge

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// This file has the rule for a client that reconnects by itself (DECISIONS.md 50).

// A Stay is the state that a client continues when it reconnects under the same participant ID. Unlike the rest of an
// Attendance, it does not pass to the person's other clients, or to a reloaded page. The JSON form is the stored form.
type Stay struct {
	Joined Stamp   `json:"joined,omitempty"` // of the latest connection
	Group  GroupID `json:"group,omitzero"`
	Hand   Stamp   `json:"hand,omitempty"`  // when it was raised
	Moved  bool    `json:"moved,omitempty"` // from another meeting, so the client has no credential for this one

	From      ChatPosition `json:"from,omitzero"`      // since when the client reads this room's chat; zero: it does not
	Confirmed ChatPosition `json:"confirmed,omitzero"` // the latest public message that the client has received
	// Interrupted is set if another instance of the room had the client, so that Confirmed may be outdated.
	Interrupted ChatPosition `json:"interrupted,omitzero"`

	Name string `json:"name,omitempty"` // a given name that does not become Attendance.Name

	// TurnedOff lists the devices that a moderator has turned off, until the client confirms that or its user turns them on.
	TurnedOff Devices `json:"turned_off,omitempty"`
}

// A Return is the part of a snapshot for a client that has been in the room before. The session converts it to events.
type Return struct {
	SameRoom bool   // the client is in the breakout group in which it was, or in the main room again
	Missed   []Said // the messages that it has not confirmed, oldest first
	Gap      bool   // further messages are no longer stored
	Sent     []Said // its private messages that their recipients have not confirmed

	Withheld bool // Missed omits messages that the client may have received before a restart
}

const reasonKicked NoticeKind = "refusal.kicked"

func errKicked() error {
	return Errorf(Forbidden, "a moderator has removed you from the room").WithReason(reasonKicked)
}

// IsKicked reports whether a join has failed because a moderator has removed the participant; see JoinRequest.Reconnects
// and Kick.Follow.
func IsKicked(err error) bool { return ReasonOf(err).Kind == reasonKicked }

// WasKicked reports whether a join with this ID and JoinRequest.Reconnects would fail with IsKicked. It returns false if
// the room does not respond within a second. The caller notifies the client, so Kick.Follow no longer refuses its next join.
func WasKicked(ctx context.Context, h Host, room RoomID, id ParticipantID, reconnects time.Time) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	req := ServiceRequest(room, "probe")
	req.ID = id
	req.Reconnects = reconnects
	return IsKicked(ProbeJoin(ctx, h, req))
}

// copyByID returns a copy of the attendance of a member or of a participant who has left, or nil.
func (t *attendanceTable) copyByID(id ParticipantID) *Attendance {
	if m := t.members.byID[id]; m != nil {
		return new(m.attendance)
	}
	for i := len(t.absent) - 1; i >= 0; i-- {
		if t.absent[i].Visitor.ID == id {
			return new(t.absent[i])
		}
	}
	return nil
}

// checkReconnect refuses a client that reconnects by itself after a kick. Its user can still join. It also applies
// JoinRequest.Alias.
func (r *room) checkReconnect(req JoinRequest) error {
	if req.Reconnects.IsZero() || r.members.byID[req.ID] != nil {
		return nil
	}
	joined, a := stampOf(req.Reconnects), r.attendances.copyByID(req.ID)
	if a != nil {
		joined = cmp.Or(a.Stay.Joined, joined)
	}
	if r.wasRemoved(req.ID, joined) {
		r.attendances.dropMissedKick(req.ID)
		return errKicked()
	}
	if req.Alias != nil && (a == nil || !a.isAdmitted()) {
		return errNoMember()
	}
	return nil
}

func (r *room) wasRemoved(id ParticipantID, since Stamp) bool {
	return slices.ContainsFunc(r.decided.Removals, func(k Removal) bool { return k.ID == id && k.At >= since })
}

// startStay sets the Stay of a joining member, whose group is known. was is the earlier attendance of its ID, or nil.
func (r *room) startStay(m *member, was *Attendance, reconnects time.Time) {
	a := &m.attendance
	switch {
	case m.Kind.Hidden():
		return
	case m.returned:
		r.continueStay(m, was)
	case was != nil:
		a.Stay.Confirmed = was.Stay.Confirmed
	case !reconnects.IsZero():
		r.assumeStay(m, reconnects)
	}
	if !m.returned {
		r.unconfirmed.dropRecipient(m.ID)
	}
	a.Stay.Joined = max(stampOf(m.Joined), r.decided.joinFloor()+1)
	a.Stay.Group = m.In
	a.Stay.Moved = m.grant.Kind == GrantServer && r.spec.Parent == "" && m.Shows.reconnects()
	r.startReading(m)
}

func (r *room) continueStay(m *member, was *Attendance) {
	a := &m.attendance
	a.Stay.Interrupted = was.Stay.Interrupted
	a.Stay.Confirmed = was.Stay.Confirmed
	if m.Name == "" { // the client sends it later
		a.Visitor.Name = was.Visitor.Name
		m.Name = cmp.Or(a.Name, was.Visitor.Name)
	}
	a.Stay.Name = was.Stay.Name
	a.Stay.TurnedOff |= was.Stay.TurnedOff
	m.Name = cmp.Or(a.Stay.Name, m.Name)
	if m.waiting || was.Stay.Group != m.In {
		return
	}
	m.sameRoom = true
	a.Stay.From = was.Stay.From
	mayRaise := m.Shows.Has(KeepsHand) && m.Can.Has(RaisingHand) && !r.spec.NoHands
	isRecent := !was.hasLeft() || stampOf(time.Now()) < was.Absence.Expires
	if mayRaise && isRecent && was.Stay.Hand != 0 {
		m.storeHand(time.Unix(0, int64(was.Stay.Hand)))
	}
}

// assumeStay handles a client that was connected before this meeting started. A room without rules has no checkpoint, and
// so knows none of its participants after a restart.
func (r *room) assumeStay(m *member, connected time.Time) {
	start := max(stampOf(r.created), r.decided.Replaced)
	if stampOf(connected) >= start || m.waiting {
		return
	}
	stay := &m.attendance.Stay
	stay.Confirmed = positionAt(start, 0)
	m.returned = true
	wasEnded := max(r.decided.Closed, r.decided.Ended, r.decided.Replaced).covers(connected)
	if !wasEnded && !r.spec.needsCheckpoint() && time.Since(r.created) < maxAbsence {
		stay.From = stay.Confirmed
	}
	if !wasEnded && m.Shows.Has(AppendsChat) { // see skipUnsureChat
		stay.Interrupted = stay.Confirmed
		stay.Confirmed = positionAt(stampOf(connected), 0)
	}
}

// startReading sets Stay.From for a member that has entered the room, unless it continues a stay.
func (r *room) startReading(m *member) {
	stay := &m.attendance.Stay
	readsChat := m.isInside() && m.In.IsZero() && m.Shows.Has(ConfirmsChat)
	if readsChat && stay.From.isZero() {
		stay.From = r.chatPosition()
	}
}

// leaveStay updates the Stay of a member that is being removed.
func (r *room) leaveStay(m *member, why Reason) {
	if !m.isInterruptedBy(why) {
		m.endStay()
	}
	if r.spec.Parent != "" && why == ByMove {
		r.unconfirmed.confirmAll(m.ID)
		m.confirmPublic(r.chatPosition())
	}
}

// endStay ends a member's claim to its hand and to the room's further chat.
func (m *member) endStay() {
	stay := &m.attendance.Stay
	stay.From = ChatPosition{}
	stay.Hand = 0
	stay.Group = m.In
}

// mayReconnect reports whether an absent client has lost its connection a short time ago.
func (a *Attendance) mayReconnect() bool {
	return (a.Stay.Hand != 0 || a.Stay.TurnedOff != 0 || !a.Stay.From.isZero()) && stampOf(time.Now()) < a.Absence.Expires
}

// reconnects reports whether a client has a use for its Stay.
func (f Features) reconnects() bool { return f&(ConfirmsChat|KeepsHand) != 0 }

// isInterruptedBy reports whether a client that leaves for this reason may reconnect by itself.
func (m *member) isInterruptedBy(why Reason) bool {
	return why == ByLoss || why == ByShutdown || why == TooSlow || why == ByWish && m.Shows.Has(LeavesToReconnect)
}

func (m *member) storeHand(raised time.Time) {
	m.Hand = raised
	m.attendance.Stay.Hand = 0
	if !raised.IsZero() && m.Shows.Has(KeepsHand) {
		m.attendance.Stay.Hand = stampOf(raised)
	}
}

func (t *attendanceTable) lowerAbsentHands() {
	for i := range t.absent {
		if stay := &t.absent[i].Stay; stay.Hand != 0 {
			stay.Hand = 0
			t.changes.markSoon()
		}
	}
}

// interruptStays marks the loaded attendances whose clients were connected to the previous instance of the room.
func (t *attendanceTable) interruptStays() {
	for i := range t.absent {
		if a := &t.absent[i]; !a.hasLeft() && !a.Stay.From.isZero() {
			a.Stay.Interrupted = positionAt(stampOf(time.Now()), 0)
		}
	}
}

// restoreStay completes the Stay of a member from another instance of the room, whose attendance may be outdated or missing.
func (r *room) restoreStay(m *member) {
	stay := &m.attendance.Stay
	if m.waiting || stay.Group != m.In {
		m.endStay()
	}
	if stay.From.isZero() {
		r.startReading(m)
		stay.Interrupted = stay.From
	}
	stay.Joined = max(stay.Joined, stampOf(m.Joined))
	m.storeHand(m.Hand)
}

// snapshotForEntry returns the snapshot of a join or an admission.
func (r *room) snapshotForEntry(m *member) Snapshot {
	if m.returned {
		return r.snapshotForReturn(m, m.sameRoom)
	}
	return r.snapshot(m)
}

// snapshotForReturn is snapshot for a member that may have missed messages.
func (r *room) snapshotForReturn(m *member, sameRoom bool) Snapshot {
	at := r.snapshot(m)
	if m.waiting || !m.Shows.reconnects() {
		return at
	}
	at.Return = &Return{SameRoom: sameRoom}
	if m.Shows.Has(ConfirmsChat) {
		isLost := r.takeLostChat(m) // before skipUnsureChat confirms that message
		at.Return.Withheld = r.skipUnsureChat(m)
		at.Return.Missed = r.listMissedChat(m)
		at.Return.Gap = isLost || r.chat.hasGapFor(m.attendance.Stay)
		at.Return.Sent = r.unconfirmed.listSentBy(m.ID)
	}
	return at
}
