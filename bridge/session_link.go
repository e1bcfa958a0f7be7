package bridge

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"
)

const (
	defaultGroups = 100
	// groupRoomTries is how many random ids are tried for each group's room; see Local.PreferRooms.
	groupRoomTries = 256
)

// sessionLink is a session's Link. It passes each request to the membership that it concerns.
type sessionLink struct{ h *sessionState }

// links returns the link to the session's room, and the link to its breakout group or nil.
func (st *sessionState) links() (home, group Link) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.group != nil {
		group = st.group.link
	}
	return st.home, group
}

// Do implements Link.
func (l sessionLink) Do(ctx context.Context, c Command) error {
	if isCommand, err := l.h.runChatCommand(ctx, c); isCommand {
		return err
	}
	return l.routeCommand(ctx, c)
}

func (l sessionLink) routeCommand(ctx context.Context, c Command) error {
	if open, ok := c.(OpenBreakouts); ok {
		var err error
		if c, err = l.h.local.completeGroups(open); err != nil {
			return err
		}
	}
	home, group := l.h.links()
	if group != nil && !concernsMeeting(c) {
		return runInGroup(ctx, c, home, group)
	}
	err := doInSeries(ctx, home, c)
	mute, ok := c.(Mute)
	changesTracks := ok && (mute.Force || mute.Off || mute.Once)
	if changesTracks && err == nil && group != nil {
		// The group has the target's streams, and the target's session passes only lasting mutes on to it.
		_ = doInSeries(ctx, group, c) // fails if a target is in another room
	}
	return err
}

// runInGroup runs a command in a breakout group, and passes the effects that outlast the group to the main room.
func runInGroup(ctx context.Context, c Command, home, group Link) error {
	if err := doInSeries(ctx, group, c); err != nil {
		return err
	}
	if answer := consentInMainRoom(c); answer != nil {
		return home.Do(ctx, answer)
	}
	if _, clears := c.(ClearChat); clears {
		return home.Do(ctx, ReportClearing{})
	}
	return nil
}

// concernsMeeting reports whether a command that is sent from a breakout group goes to the main room.
func concernsMeeting(c Command) bool {
	switch c := c.(type) {
	case Say:
		return c.ToPerson
	case Enter, EndAdmission, Rename, SetAttrs, ReportCaptions, Mute, SetRole, Permit, Amend, Kick, MoveTo, Transfer,
		Debrief, LiftBans, LiftBan, Admit, SendToWaiting, OpenAddress, RecheckAccess,
		Lock, SetSecrets, ChangeSecrets, Configure, Describe, SetEnd, SetWaitingRoom, AllowHands, AllowChat, ShareChat, SetMax, CloseRoom,
		OpenBreakouts, AssignGroup, CloseBreakouts, MessageBreakouts, MessageWaiting, LimitScreens:
		return true
	}
	return false
}

// Leave implements Link.
func (l sessionLink) Leave(ctx context.Context, why Reason) error {
	home, group := l.h.links()
	var err error
	if group != nil {
		err = group.Leave(ctx, why)
	}
	return cmp.Or(home.Leave(ctx, why), err)
}

// Away implements Link.
func (l sessionLink) Away(ctx context.Context, away bool, grace time.Duration) error {
	home, group := l.h.links()
	if err := home.Away(ctx, away, grace); err != nil || group == nil {
		return err
	}
	return group.Away(ctx, away, grace)
}

// outbox returns st.out to goroutines other than the session's.
func (st *sessionState) outbox() *Outbox {
	st.outMu.Lock()
	defer st.outMu.Unlock()
	return st.out
}

// push queues an event from a goroutine other than the session's.
func (st *sessionState) push(e Event) {
	st.outMu.Lock()
	defer st.outMu.Unlock()
	st.out.Push(e)
}

// wake signals the session's goroutine although there may be no event.
func (st *sessionState) wake() {
	o := st.outbox()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.woken = false
	o.signal()
}

// currentOutbox returns the outbox of the room whose messages the client receives.
func (st *sessionState) currentOutbox() *Outbox {
	if st.group != nil {
		return st.group.out
	}
	return st.out
}

func (st *sessionState) setWakeChannel(wake chan struct{}) {
	st.out.setWakeChannel(wake)
	if st.group != nil {
		st.group.out.setWakeChannel(wake)
	}
	if len(st.pending)+len(st.delivery.sent) > 0 || st.route.hasWork(st.groupID()) {
		st.wake()
	}
}

// newSibling returns an empty outbox with the same wake channel and retention, for another membership of the session.
func (o *Outbox) newSibling() *Outbox {
	o.mu.Lock()
	defer o.mu.Unlock()
	next := newOutbox(o.size, o.wake, o.count)
	next.intake.retain, next.stall = o.intake.retain, o.stall
	return next
}

// replaceOutbox makes next the session's outbox, and moves the unread events that are not from the room to it.
func (st *sessionState) replaceOutbox(next *Outbox) {
	st.outMu.Lock()
	defer st.outMu.Unlock()
	old := st.out
	old.mu.Lock()
	paused := old.intake.paused
	old.mu.Unlock()
	events, _ := old.take(nil)
	for _, e := range events {
		if _, warns := e.(Restarting); warns || isPeerEvent(e) {
			next.Push(e)
		}
	}
	next.mu.Lock()
	next.intake.paused = paused
	next.mu.Unlock()
	st.out = next
}

// LimitGroups changes the maximum number of a room's breakout groups; 0 selects the default.
func (l *Local) LimitGroups(groups int) { l.maxGroups.Store(int64(cmp.Or(groups, defaultGroups))) }

// PreferRooms makes breakout groups that are opened through this process use room ids for which prefer returns true,
// if one is found.
func (l *Local) PreferRooms(prefer func(RoomID) bool) { l.preferRoom.Store(&prefer) }

// completeGroups returns the command with an id and a room for each group.
func (l *Local) completeGroups(c OpenBreakouts) (OpenBreakouts, error) {
	if most := int(l.maxGroups.Load()); len(c.Groups) > most {
		l.count.groupsRefused.Add(1)
		return c, Errorf(TooMany, "a room may have at most %d breakout rooms (limits.breakout_rooms)", most).WithReason("refusal.groupLimit", "limit", most)
	}
	c.Groups = slices.Clone(c.Groups)
	prefer := l.preferRoom.Load()
	for i := range c.Groups {
		g := &c.Groups[i]
		if g.ID.IsZero() {
			g.ID = NewGroupID()
		}
		for range groupRoomTries {
			if g.Room = RoomID(groupRoomPrefix + rand.Text()); prefer == nil || (*prefer)(g.Room) {
				break
			}
		}
	}
	return c, nil
}
