package bridge

import (
	"slices"
	"time"
)

// In a room that a client has created by name, any visitor may moderate. Clients with PrivateCalls can lift none of a
// moderator's restrictions, and may keep their room open all day. A visitor's restriction therefore lapses for them.

// lapseTime is how long a restriction outlasts the last moderator who could lift it. It covers a reload and a reconnection.
const lapseTime = 30 * time.Second

const keyNoChat = "no_chat"

// A restriction is the state of a rule that can lapse.
type restriction struct {
	isOn     bool
	setAt    Stamp
	setIn    Decision[string]
	control  Features    // that lifts it
	needs    Permissions // to lift it
	deadline *time.Time
	lift     func(*room)
}

// lapseDeadlines holds the times at which abandoned restrictions lapse.
type lapseDeadlines struct {
	lock, microphones, waitingRoom, chat, screens time.Time

	bans map[string]time.Time // by BanDetails.SetIn
}

func (r *room) listRestrictions() [5]restriction {
	d, due := &r.current, &r.deadlines.lapses
	disabledAt := d.Microphones.At - Stamp(time.Millisecond) // carryMicrophone advances the rule's stamp by single steps
	return [...]restriction{
		{r.lock.on, r.decided.Locked, d.LockedIn, ControlsLock, Managing, &due.lock, (*room).liftLock},
		{d.Microphones.Value != nil, disabledAt, d.DisabledIn, ControlsMicrophones, MutingOthers, &due.microphones, (*room).liftMicrophoneRule},
		{r.spec.WaitingRoom, r.decided.Settings[keyWaitingRoom], d.WaitingRoomIn, ControlsWaitingRoom, Managing, &due.waitingRoom, (*room).liftWaitingRoom},
		{r.spec.NoChat, r.decided.Settings[keyNoChat], d.NoChatIn, ControlsChat, Managing, &due.chat, (*room).liftChatSwitch},
		{d.ScreensLimited.Value, d.ScreensLimited.At, d.ScreensLimitedIn, ControlsScreens, Managing, &due.screens, (*room).liftScreenLimit},
	}
}

func (r *room) liftLock() {
	r.lock.on, r.lock.rejoining = false, nil
	r.decided.Unlocked = r.stamp()
	r.broadcast(RoomChanged{Room: r.info()})
}

func (r *room) liftMicrophoneRule() {
	r.current.Microphones = decide[*MicrophoneRule](r, nil)
	r.applyMeetingDecisions(ParticipantID{})
}

func (r *room) liftWaitingRoom() {
	r.spec.WaitingRoom = false
	r.decided.setSetting(keyWaitingRoom, r.stamp())
	r.broadcast(RoomChanged{Room: r.info()})
	r.applyWaitingRoom()
}

func (r *room) liftChatSwitch() {
	r.setChatSwitch(false, false, ParticipantID{})
	r.decided.setSetting(keyNoChat, r.stamp())
}

func (r *room) liftScreenLimit() {
	r.current.ScreensLimited = decide(r, false)
	r.applyMeetingDecisions(ParticipantID{})
}

// isUnproven reports whether a moderator has no credential for a room that any client could have created.
func (r *room) isUnproven(m *member) bool {
	return r.spec.realm().IsAdHoc() && !m.Proven && !m.isService()
}

// isVisitor reports whether a moderator has that role only because every visitor gets it.
func (r *room) isVisitor(m *member) bool { return r.isUnproven(m) && r.spec.Secrets[Moderator] == "" }

// noteRestriction records the dialect in which a visitor has set a restriction. It stores nothing in other rooms.
func (r *room) noteRestriction(d *Decision[string], m *member, on bool) {
	dialect := ""
	if on && r.isVisitor(m) {
		dialect = m.Dialect
	}
	if dialect != "" || d.Value != "" {
		*d = decide(r, dialect)
		r.changes.mark()
	}
}

// confirmRestriction keeps a visitor's setting from lapsing if another kind of moderator repeats it.
func (r *room) confirmRestriction(d *Decision[string], m *member) {
	if !r.isVisitor(m) {
		r.noteRestriction(d, m, false)
	}
}

// noteRestrictingSettings is noteRestriction for the settings that a member's command has changed.
func (r *room) noteRestrictingSettings(was Settings, m *member) {
	if was.WaitingRoom != r.spec.WaitingRoom {
		r.noteRestriction(&r.current.WaitingRoomIn, m, r.spec.WaitingRoom)
	}
	if was.NoChat != r.spec.NoChat {
		r.noteRestriction(&r.current.NoChatIn, m, r.spec.NoChat)
	}
}

// isAbandoned reports whether a restriction burdens a client with PrivateCalls, and no participant inside could lift it.
func (r *room) isAbandoned(x restriction) bool {
	isOutdated := x.setIn.At < x.setAt // a stored restriction may have been repeated without a record of the dialect
	if !x.isOn || x.setIn.Value == "" || isOutdated {
		return false
	}
	isBurdened := func(m *member) bool {
		mayHaveOwner := r.spec.Parent != "" && m.Role != Moderator // a breakout room lacks the passwords that isVisitor checks
		return m.isInsideWithPrivateCalls() && !mayHaveOwner
	}
	return !r.hasModeratorFor(x.setIn.Value, x.control, x.needs) && slices.ContainsFunc(r.members.order, isBurdened)
}

// hasModeratorFor reports whether a moderator who is inside keeps a restriction from lapsing: one whose client has the
// control, one of the dialect in which it was set, or a proven one.
func (r *room) hasModeratorFor(setIn string, control Features, needs Permissions) bool {
	return slices.ContainsFunc(r.members.order, func(m *member) bool {
		counts := m.Shows.Has(control) || m.Dialect == setIn || m.Proven && !m.Shows.Has(PrivateCalls)
		return counts && m.holdsMeeting() && m.Can.Has(needs)
	})
}

// lapseRestrictions starts, cancels and applies the deadlines of abandoned restrictions. It runs before each commit.
func (r *room) lapseRestrictions() {
	r.lapseBans()
	for _, x := range r.listRestrictions() {
		switch {
		case !r.isAbandoned(x):
			*x.deadline = time.Time{}
		case x.deadline.IsZero():
			*x.deadline = time.Now().Add(lapseTime)
		case !time.Now().Before(*x.deadline):
			*x.deadline = time.Time{}
			x.lift(r)
			r.changes.mark()
		}
	}
}
