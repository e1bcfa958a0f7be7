package bridge

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file has the room's side of players. A player is a hidden member that only receives. All players with one
// JoinRequest.ListedAs share an entry: a visible member without a session, which exists while it has players. Moderators
// and the rules of admission act on the entry, and its players follow it.

const (
	// The number of an entry is announced when no player has joined or left for playersSettle, and at the latest after
	// playersMaxDelay. The arrival of a large audience therefore causes about as many events as that of a small one.
	playersSettle   = 3 * time.Second
	playersMaxDelay = 30 * time.Second
	// moveFailureGap is the time within which the failed moves of an entry's players are reported as one.
	moveFailureGap = 15 * time.Second
)

// playerCount schedules the announcement of the entries' numbers. It is zero while they are up to date.
type playerCount struct{ due, latest time.Time }

func (c *playerCount) noteChange() {
	now := time.Now()
	if c.latest.IsZero() {
		c.latest = now.Add(playersMaxDelay)
	}
	c.due = now.Add(min(playersSettle, c.latest.Sub(now)))
}

func (p Participant) isPlayer() bool { return !p.ListedAs.IsZero() }

func (p Participant) isEntry() bool { return p.Players > 0 }

// listedID returns the id by which the other participants know p.
func (p Participant) listedID() ParticipantID { return cmp.Or(p.ListedAs, p.ID) }

// isUnseen reports whether neither p nor an entry for p is in the list of participants.
func (p Participant) isUnseen() bool { return p.Kind.Hidden() && !p.isPlayer() }

// withCount returns the name of an entry. The number is part of the name, because every client can show that.
func withCount(name string, players int) string {
	count := " (" + strconv.Itoa(players) + ")"
	return Truncate(name, MaxName-len(count)) + count
}

// withoutCount is the inverse of withCount. A name that a moderator has given may have no number yet, or an outdated one.
func withoutCount(name string) string {
	rest, closed := strings.CutSuffix(name, ")")
	before, count, opened := strings.CutLast(rest, " (")
	if _, err := strconv.ParseUint(count, 10, 32); !closed || !opened || err != nil {
		return name
	}
	return before
}

// asEntry returns the entry that its first player creates. It has no address, because that of one player identifies no other.
func (p Participant) asEntry() Participant {
	return Participant{
		ID: p.ListedAs, User: p.User, AsGuest: p.AsGuest, Name: withCount(p.Name, 1), Kind: p.Kind, Role: p.Role, Can: p.Can,
		Dialect: p.Dialect, Shows: p.Shows, Joined: p.Joined, In: p.In, RoleCapped: p.RoleCapped, Players: 1,
	}
}

// entryOutbox returns an outbox that discards all events. Unlike discardOutbox, it does not mark its member as lost.
func entryOutbox() *Outbox {
	o := NewOutbox(1, nil)
	o.sealed = true
	return o
}

// findEntry returns the entry with an id, or nil.
func (t *memberTable) findEntry(id ParticipantID) *member {
	if m := t.byID[id]; m != nil && m.isEntry() {
		return m
	}
	return nil
}

func (t *memberTable) listPlayers(entry *member) (all []*member) {
	for _, m := range t.order {
		if m.ListedAs == entry.ID {
			all = append(all, m)
		}
	}
	return all
}

// addPlayer adds a player, and its entry if it is the first one. The lock applies to each player, and the waiting room and
// the maximum to the entry.
func (r *room) addPlayer(m *member, a admission, req JoinRequest) error {
	old := r.members.byID[m.ID] // of a repeated request
	switch {
	case old != nil && old.ListedAs != m.ListedAs:
		return Errorf(Exists, "a participant with that id is already in the room")
	case m.grant.Expired():
		return errExpired()
	case r.lock.on && old == nil && !slices.ContainsFunc(r.lock.rejoining, m.sharesEntry):
		return errLocked()
	}
	entry, err := r.ensureEntry(m, a, req)
	if err != nil {
		return err
	}
	if old == nil {
		r.takePlace(m)
	}
	m.Kind, m.waiting = Service, entry.waiting
	m.Name, m.Can = withoutCount(entry.Name), entry.Can&Subscribing
	if !m.waiting {
		m.In = r.breakouts.GroupOf(entry.ID)
	}
	if old != nil {
		r.swapMember(old, m)
	} else {
		m.Joined = r.members.uniqueJoinTime(m.Joined, r.decided.joinFloor())
		r.members.byID[m.ID] = m
		r.members.order = append(r.members.order, m)
	}
	r.updateEntry(entry)
	return nil
}

// sharesEntry reports whether a visitor has the user of a player or an entry.
func (m *member) sharesEntry(v Visitor) bool { return m.User != "" && v.user() == m.User }

// takePlace uses up one of the places with which the players of an entry pass the lock, if there is one.
func (r *room) takePlace(player *member) {
	if i := slices.IndexFunc(r.lock.rejoining, player.sharesEntry); i >= 0 {
		r.lock.rejoining = slices.Delete(r.lock.rejoining, i, i+1)
		r.changes.mark()
	}
}

// ensureEntry returns the entry of a joining player. That entry is either inside or has not been admitted.
func (r *room) ensureEntry(m *member, a admission, req JoinRequest) (*member, error) {
	entry := r.members.findEntry(m.ListedAs)
	switch {
	case entry == nil:
		entry = &member{Participant: m.asEntry(), out: entryOutbox(), maxRole: m.maxRole, extra: m.extra, score: -1, since: m.since}
		entry.attendance = Attendance{Visitor: visitorOf(entry.Participant), Base: a.role, BanCheck: m.attendance.BanCheck}
		entry.attendance.Visitor.Name = m.Name
		entry.setGrant(m.grant)
		return entry, r.addMember(entry, a, req)
	case req.Probe != nil:
		return nil, errProbePassed
	case entry.admitted:
		if err := (Enter{}).apply(r, entry); err != nil {
			return nil, err
		}
	}
	if entry.expected {
		r.confirmEntry(entry, Member{Most: m.maxRole, Extra: m.extra, Grant: m.grant}, m.since)
	}
	return entry, nil
}

// updateEntry runs after a player has joined or left. It schedules the new number, and moves the entry between the rooms
// of the meeting.
func (r *room) updateEntry(entry *member) {
	r.playerCount.noteChange()
	r.changes.unsaved = r.changes.unsaved || r.lock.on // the checkpoint lists the players inside
	r.followPlayers(entry)
}

// followPlayers sets the breakout group of an entry. The main room lists the entry as long as any player receives that room.
func (r *room) followPlayers(entry *member) {
	if r.breakouts == nil || entry.waiting {
		return
	}
	players := r.members.listPlayers(entry)
	for _, group := range [...]GroupID{{}, entry.In, players[0].In} {
		if slices.ContainsFunc(players, func(m *member) bool { return m.In == group }) {
			r.setGroup(entry, group)
			return
		}
	}
}

// announcePlayerCounts sends the numbers that have changed.
func (r *room) announcePlayerCounts() {
	counts := map[ParticipantID]int{}
	for _, m := range r.members.order {
		counts[m.ListedAs]++
	}
	for _, m := range r.members.order {
		if n := counts[m.ID]; m.isEntry() && n > 0 {
			if name := withCount(withoutCount(m.Name), n); name != m.Name || n != m.Players {
				m.Name, m.Players = name, n
				r.announceChange(m, NameChanged, ParticipantID{})
			}
		}
	}
	r.playerCount = playerCount{}
}

// removeWithEntry runs after a member was removed. An entry takes its players with it, and the last player its entry.
func (r *room) removeWithEntry(m *member, why Reason, err error) {
	if m.isEntry() {
		for _, player := range r.members.listPlayers(m) {
			r.remove(player, why, err)
		}
	}
	entry := r.members.findEntry(m.ListedAs)
	switch {
	case entry == nil:
	case slices.ContainsFunc(r.members.order, func(o *member) bool { return o.ListedAs == entry.ID }):
		r.updateEntry(entry)
	default:
		if why == ByModerator {
			r.attendances.dropPrivileges(entry, r.stamp())
		}
		entry.expected = m.isDisplaced(why) && why == ByLoss // the meeting then waits as after any lost node
		r.remove(entry, why, err)
	}
}

// passToPlayers handles an event that is addressed to an entry.
func (r *room) passToPlayers(entry *member, e Event) {
	switch e.(type) {
	case Admitted, Knocked:
		r.syncPlayers(entry)
	case Kicked, Ended, MoveOrdered:
		entry.moveFailed = time.Time{}
		for _, m := range r.members.listPlayers(entry) {
			r.sendTo(m, e)
		}
	}
}

// syncPlayers passes the state of an entry on to its players.
func (r *room) syncPlayers(entry *member) {
	if entry.Name != withCount(withoutCount(entry.Name), entry.Players) {
		r.playerCount.noteChange()
	}
	for _, m := range r.members.listPlayers(entry) {
		r.syncPlayer(m, entry)
	}
}

func (r *room) syncPlayer(m, entry *member) {
	switch mustWait, waits := entry.waiting && !entry.admitted, m.waiting && !m.admitted; {
	case mustWait && !waits:
		m.waiting, m.admitted, m.Participant = true, false, withoutGroup(m.Participant)
		for _, p := range r.pubOrder {
			r.removeSubscriber(p, m)
		}
		r.sendTo(m, Knocked{P: m.Participant})
	case !mustWait && waits:
		m.admitted = true
		r.sendTo(m, Admitted{})
	}
	r.setPermissions(m, m.Role, entry.Can&Subscribing, ParticipantID{})
	if name := withoutCount(entry.Name); name != m.Name {
		r.setName(m, name, ParticipantID{})
	}
}

// applyPlayerCommand applies a command of a player. Those that concern the participant apply to its entry.
func (r *room) applyPlayerCommand(c Command, m *member) error {
	entry := r.members.byID[m.ListedAs]
	switch is := c.(type) {
	case Subscribe, Unsubscribe, Want, ReportUnplayable, ReportDevices:
		return c.apply(r, m)
	case Enter:
		return r.enterPlayer(m, entry)
	case ReportGroup:
		defer r.followPlayers(entry)
		return c.apply(r, m)
	case SyncGroup:
		is.Self.Name = withCount(is.Self.Name, entry.Players)
		return is.apply(r, entry)
	case ReportMoveFailure:
		if time.Since(entry.moveFailed) < moveFailureGap {
			return nil
		}
		entry.moveFailed = time.Now()
		return c.apply(r, entry)
	}
	return Errorf(Forbidden, "a player is not allowed to do that").WithReason("refusal.forbidden")
}

func (r *room) enterPlayer(m, entry *member) error {
	if !m.waiting {
		return nil
	}
	if err := (Enter{}).apply(r, entry); err != nil {
		return err
	}
	m.waiting, m.admitted = false, false
	r.changes.unsaved = r.changes.unsaved || r.lock.on
	r.sendTo(m, Entered{At: r.snapshot(m)})
	r.followPlayers(entry)
	return nil
}

// keepsPlace reports whether a member may return to a locked room if the server disconnects it. Each player has its own place.
func (m *member) keepsPlace() bool {
	if m.isPlayer() {
		return !m.waiting
	}
	return m.isInside() && !m.isEntry() && !m.attendance.hasLeft()
}
