package bridge

import (
	"cmp"
	"context"
	"encoding/binary"
	"time"
)

const (
	// groupTimeout is how long a group's room outlives its last participant.
	groupTimeout = 30 * time.Second
	// moveTimeout limits one move, including the retries during a failover.
	moveTimeout = 30 * time.Second
	// moveRetry is the pause before a request is repeated that a room did not answer.
	moveRetry = time.Second

	// Each move makes every client of some dialects negotiate once. When more than unspreadMoves participants change
	// rooms together, their moves are spread over spreadPerMove each, and over maxSpread in all.
	unspreadMoves = 25
	spreadPerMove = 20 * time.Millisecond
	maxSpread     = 10 * time.Second
)

// CrowdDelay returns how much longer a client may need to reconnect to another breakout room in a meeting of the given size.
// All clients do so together, and each move is announced to all of them.
func CrowdDelay(members int) time.Duration {
	const perMember, most = 150 * time.Millisecond, 100 * time.Second
	return min(time.Duration(max(members-unspreadMoves, 0))*perMember, most)
}

// groupMembership is a session's membership in the room of a breakout group.
type groupMembership struct {
	Group
	link Link
	out  *Outbox
	info Info       // of the group's room
	hand *RaiseHand // the change that the main room lacks; may be nil

	joined  time.Time // Participant.Joined in the group's room
	version uint64    // of the latest snapshot
}

// route is the state from which a session decides to move. The main room only publishes assignments, so a failover
// loses no move. Only the session's goroutine uses a route.
type route struct {
	admitter Admitter
	req      JoinRequest // of the session's room, without its secret
	info     Info        // of the session's room
	self     Participant // in the session's room
	version  uint64      // of the latest snapshot of that room
	alias    *Info       // the room that the client believes to be in after a move; nil: the session's room

	due       time.Time   // when to follow the assignment
	timer     *time.Timer // wakes the session; may be nil
	failed    uint64      // the Breakouts.Version whose assignment could not be followed
	unsynced  bool        // the group's room lacks a change of info or self
	withdrawn bool        // another connection of the person has withdrawn an objection that the group's room still has
	unsent    bool        // the streams that were carried along are not published yet
	aborted   bool        // the session has ended itself
	ending    bool        // the room has announced the end of the membership
	order     *Transfer   // not executed yet; may be nil
}

// assigned returns the group that the session belongs in.
func (r *route) assigned() GroupID { return r.info.Breakouts.GroupOf(followedID(r.self)) }

// mustMove reports whether the session, which is in the given group, has an assignment to follow.
func (r *route) mustMove(in GroupID) bool {
	return r.assigned() != in && (r.assigned().IsZero() || r.failed != r.info.Breakouts.Version)
}

func (r *route) hasWork(in GroupID) bool {
	return r.order != nil || r.unsent || r.mustMove(in) || r.unsynced && !in.IsZero()
}

// setSelf stores a change of the session's participant.
func (r *route) setSelf(e Changed, inGroup bool) {
	if e.P.Consent != r.self.Consent {
		r.withdrawn = inGroup && r.self.Consent == ConsentNo && e.By != e.P.ID
	}
	r.self, r.unsynced = e.P, true
}

func (r *route) setSnapshot(at Snapshot) {
	r.self, r.version, r.withdrawn = at.Self, at.Version, false
	r.setInfo(at.Room)
}

// setInfo stores the state of the session's room, and sets the time of the next move.
func (r *route) setInfo(i Info) {
	was, assigned := r.info, r.assigned()
	r.info, r.unsynced = i, r.unsynced || was.Settings != i.Settings || was.ChatSparesModerators != i.ChatSparesModerators
	switch {
	case !was.Breakouts.SameRound(i.Breakouts):
		moves := max(len(was.Breakouts.orZero().Assigned), len(i.Breakouts.orZero().Assigned))
		r.due = time.Now().Add(r.moveDelay(moves))
	case r.assigned() != assigned:
		r.due = time.Time{}
	}
}

// moveDelay returns how long this session waits when the given number of participants change rooms together.
func (r *route) moveDelay(moves int) (delay time.Duration) {
	if r.self.Shows.Has(ShowsBreakouts) {
		delay = SelfMoveTimeout
	}
	if moves <= unspreadMoves {
		return delay
	}
	id := r.self.ID
	share := time.Duration(binary.BigEndian.Uint16(id.uuid[14:]))
	return delay + min(time.Duration(moves)*spreadPerMove, maxSpread)*share>>16
}

// shownInfo returns the session's room as the client sees it.
func (r *route) shownInfo(i Info) Info {
	if r.alias != nil {
		i.ID, i.Title, i.Created = r.alias.ID, r.alias.Title, r.alias.Created
	}
	return i
}

// groupID returns the id of the session's group, or zero.
func (st *sessionState) groupID() GroupID {
	if st.group == nil {
		return GroupID{}
	}
	return st.group.ID
}

// setGroup replaces the session's group and returns the previous one. Either may be nil.
func (st *sessionState) setGroup(g *groupMembership) (was *groupMembership) {
	st.out.stall.mu.Lock()
	defer st.out.stall.mu.Unlock()
	st.mu.Lock()
	defer st.mu.Unlock()
	was, st.group = st.group, g
	return was
}

// currentRoom returns the room whose streams the session sends and receives.
func (st *sessionState) currentRoom() RoomID {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.group != nil {
		return st.group.Room
	}
	return st.room
}

// wakeAfter makes the session's goroutine call Drain after d.
func (st *sessionState) wakeAfter(d time.Duration) {
	st.mu.Lock()
	defer st.mu.Unlock()
	switch {
	case st.over:
	case st.route.timer == nil:
		st.route.timer = time.AfterFunc(d, st.wake)
	default:
		st.route.timer.Reset(d)
	}
}

// followRoute does the work that the drained events have left. A detached or waiting session follows its
// assignment when it is back, but cancels a transfer, whose sender no longer waits by then.
func (st *sessionState) followRoute(ctx context.Context, detached bool) {
	if !st.route.hasWork(st.groupID()) || st.route.ending {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	var err error
	order, absent := st.route.order, detached || st.waiting
	st.route.order = nil
	switch wait := time.Until(st.route.due); {
	case absent && order != nil:
		err = Errorf(Unavailable, "the participant is disconnected or in the waiting room; try again later").WithReason("refusal.absent")
	case absent:
	case order != nil:
		err = st.move(ctx, st.route.transferRequest(*order))
	case !st.route.mustMove(st.groupID()):
	case wait > 0:
		st.wakeAfter(wait)
	default:
		err = st.followAssignment(ctx)
	}
	if err != nil {
		st.reportMoveFailure(ctx, err)
	}
	st.syncGroup(ctx)
	st.republish(ctx)
}

func (st *sessionState) reportMoveFailure(ctx context.Context, err error) {
	st.local.cfg.Log.Warn("cannot move a participant", "room", string(st.room), "participant", st.self.String(), "err", err)
	_ = st.home.Do(ctx, ReportMoveFailure{Code: CodeOf(err), Text: MessageOf(err), Reason: new(ReasonOf(err))}) // the membership may have ended
}

// followAssignment moves the session to its assigned group or to the main room. If that group refuses it, a session in
// a group that has closed returns to the main room.
func (st *sessionState) followAssignment(ctx context.Context) error {
	hasTurn := st.local.moves.tryStart(st.room)
	if !hasTurn {
		st.wakeForTurn()
		return nil
	}
	defer st.local.moves.finish(st.room)
	b := st.route.info.Breakouts
	g, _ := b.Find(st.route.assigned())
	err := st.changeGroup(ctx, g)
	if err == nil || g.ID.IsZero() {
		return err
	}
	if !st.route.info.Breakouts.SameRound(b) || CodeOf(err) == NotFound { // the groups have changed meanwhile
		err = nil
	}
	st.route.failed = b.Version
	if _, open := b.Find(st.groupID()); !open && st.group != nil {
		return cmp.Or(err, st.changeGroup(ctx, Group{}))
	}
	return err
}

// joinGroup adds a membership in a group's room, and opens the room if necessary. reconnects is that of JoinRequest.
func (st *sessionState) joinGroup(ctx context.Context, g Group, reconnects time.Time) (*groupMembership, Snapshot, error) {
	self, out := st.route.self, st.out.newSibling()
	spec := Spec{
		Settings: groupSettings(st.route.info.Settings, g.Name), Attrs: st.route.info.Attrs, Parent: st.room, Realm: st.route.info.Realm,
		NeverJoined: groupTimeout, EmptyTimeout: groupTimeout, Invited: true,
	}
	link, at, err := st.route.admitter.AddMember(ctx, JoinRequest{
		Room: g.Room, Create: &spec, Parent: st.room, ID: self.ID, User: self.User, Name: self.Name, Kind: st.kind, RoleCapped: self.RoleCapped,
		Dialect: self.Dialect, Shows: self.Shows, Remote: self.Remote, Attrs: self.Attrs, Dependent: self.Dependent, AsGuest: self.AsGuest,
		Voter: self.Voter, Origin: self.Origin, Reconnects: reconnects, OfVersion: st.route.version, ListedAs: self.ListedAs, PersonID: self.PersonID,
		Grant: Grant{Kind: GrantServer, Role: self.Role, Add: self.Can, Without: ^self.Can, Invitee: self.Invitee, Owner: self.Owner},
	}, out)
	if err != nil {
		return nil, at, err
	}
	return &groupMembership{Group: g, link: link, out: out, joined: at.Self.Joined, version: at.Version}, at, nil
}

// changeGroup moves the session to a group, or to the main room for the zero Group. If the target refuses the session,
// nothing changes.
func (st *sessionState) changeGroup(ctx context.Context, g Group) error {
	var next *groupMembership
	var is Snapshot
	var err error
	if !g.ID.IsZero() {
		if next, is, err = st.joinGroup(ctx, g, time.Time{}); err != nil {
			return err
		}
	}
	st.holdUnconfirmed(ctx)
	was, main, err := st.reportGroup(ctx, g.ID)
	if err != nil {
		if next != nil {
			_ = next.link.Leave(ctx, ByMove)
		}
		return err
	}
	st.acceptRetained()
	st.pausePictures()
	st.pauseSubscriptions()
	if old := st.setGroup(next); old != nil {
		_ = old.link.Leave(ctx, ByMove) // fails only if the membership has ended
	}
	if next == nil {
		is = st.homeView(main)
	} else {
		is = st.groupView(next, is, main)
	}
	st.carryObjection(ctx, was.Self, &is.Self)
	st.enterRoom(was, SessionMoved{At: is})
	st.followCaptions(ctx)
	return nil
}

// reportGroup notifies the main room of the session's new group, and then calls retakeView. If the outcome is unknown,
// the session ends so that the client reconnects.
func (st *sessionState) reportGroup(ctx context.Context, group GroupID) (view, main Snapshot, err error) {
	st.out.includeMainRoom()
	err = retryUnavailable(ctx, func() error { return st.home.Do(ctx, ReportGroup{Group: group}) })
	switch code := CodeOf(err); {
	case code == 0:
		err = retryUnavailable(ctx, func() (err error) {
			view, main, err = st.retakeView(ctx)
			return err
		})
	case code != Unavailable:
		return view, main, err
	}
	switch {
	case err != nil:
		st.abort()
	case main.Waiting:
		err = Errorf(Forbidden, "the participant is in the waiting room").WithReason("refusal.otherWaiting")
	}
	return view, main, err
}

// abort ends a session whose rooms may disagree about its place. It does nothing if a room has already ended the
// session, so that the client learns the reason.
func (st *sessionState) abort() {
	st.route.aborted = true
	if st.group == nil || !st.group.out.Over() {
		st.out.Push(Ended{Reason: ByShutdown})
		st.out.End(Errorf(Closed, "the move to another room was interrupted"))
	}
}

// retryUnavailable repeats an idempotent request while the room does not respond.
func retryUnavailable(ctx context.Context, request func() error) error {
	for {
		err := request()
		if CodeOf(err) != Unavailable {
			return err
		}
		select {
		case <-time.After(moveRetry):
		case <-ctx.Done():
			return err
		}
	}
}

// syncGroup applies the rules of the main room to the session's membership in a group, and reports its hand there.
func (st *sessionState) syncGroup(ctx context.Context) {
	if st.group == nil || !st.route.unsynced {
		return
	}
	if st.route.withdrawn {
		st.route.withdrawn = false
		_ = st.group.link.Do(ctx, SetConsent{}) // on failure the objection stays
	}
	if hand := st.group.hand; hand != nil && CodeOf(st.home.Do(ctx, *hand)) != Unavailable {
		st.group.hand = nil
	}
	err := st.group.link.Do(ctx, SyncGroup{Self: st.route.self, Settings: st.route.info.Settings, ChatSparesModerators: st.route.info.ChatSparesModerators})
	if CodeOf(err) == Unavailable || st.group.hand != nil {
		st.wakeAfter(moveRetry)
		return
	}
	st.route.unsynced = false
}

// enterInitialGroup completes the join of a session that the main room has placed in a group, and returns the room as
// the client sees it. If the group refuses a session that did not choose it, the session stays in the main room.
func (st *sessionState) enterInitialGroup(ctx context.Context, main Snapshot) (Snapshot, error) {
	g, open := main.Room.Breakouts.Find(main.Self.In)
	if !open {
		return st.homeView(main), nil
	}
	var reconnects time.Time
	if main.Return != nil && main.Return.SameRoom {
		reconnects = cmp.Or(st.route.req.Reconnects, main.Self.Joined)
	}
	next, at, err := st.joinGroup(ctx, g, reconnects)
	if err == nil {
		st.setGroup(next)
		at, st.route.unsynced = st.groupView(next, at, main), true
		if isUp := !at.Self.Hand.IsZero(); isUp == main.Self.Hand.IsZero() { // only one of the rooms has kept the hand
			next.hand = &RaiseHand{Up: isUp}
		}
		st.syncGroup(ctx)
		st.carryObjection(ctx, main.Self, &at.Self)
		return at, nil
	}
	if !st.route.req.Group.IsZero() {
		return at, err
	}
	st.reportMoveFailure(ctx, err)
	st.route.failed = main.Room.Breakouts.Version
	at, _, err = st.reportGroup(ctx, GroupID{})
	st.pending = nil
	return at, err
}
