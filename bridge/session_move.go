package bridge

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// SessionMoved reports that the session has moved to a breakout group, to the main room or to another room. It follows
// the ordinary events that replace the old room's participants and streams with the new ones. The chat of the new
// room is not replayed.
//
// After a move to another room, a session with ShowsMoves receives no such events: its dialect drops the streams that
// it sends, which are paused, and loads At.
type SessionMoved struct {
	At Snapshot
	// Title is the title of the other room, or else its id. It is empty for a move within a meeting; see At.Group.
	Title string
}

func (SessionMoved) key() string { return "" }

// Room returns the room whose streams the session sends and receives. After a move, or in a breakout group, it differs
// from the id that the client sees.
func (s *Session) Room() RoomID { return s.state.currentRoom() }

// MainRoom returns the room that holds the participant's role and permissions. It differs from Room in a breakout group.
func (s *Session) MainRoom() RoomID {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return s.state.room
}

// Grant returns the grant with which the participant is in its MainRoom.
func (s *Session) Grant() Grant {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return s.state.route.req.Grant
}

// Move takes the participant to another room on any node. Its peers and publications are kept, and it receives no
// further packet of the old room. If the target refuses the join, Move returns that error and nothing changes. The
// next Drain returns the events of the move; see SessionMoved.
//
// A zero req.ID keeps the participant's id. The request's Kind, Dialect, Shows, Remote and Wake are taken from the
// session. Only a session with ShowsMoves can change its id or move into a waiting room, where it keeps its peers. Any
// other continues to see the id and title of the room that it joined.
func (s *Session) Move(ctx context.Context, req JoinRequest) error {
	st := s.state
	if !st.heldBy(s) {
		return errDetached()
	}
	err := s.moveOrArrive(ctx, req)
	st.republish(ctx)
	if len(st.pending) > 0 {
		st.wake()
	}
	return err
}

// Transfer sends the command and waits until the participant is in the target room, or returns why it is not. It discards
// the session's events, so it is for a service that has joined for this purpose.
func (s *Session) Transfer(ctx context.Context, c Transfer) error {
	if err := s.Do(ctx, c); err != nil {
		return err
	}
	for {
		events, lost := s.Drain(ctx)
		for _, e := range events {
			if done, err := s.state.transferOutcome(ctx, c, e); done {
				return err
			}
		}
		if lost != nil {
			return lost
		}
		select {
		case <-s.Ready():
		case <-ctx.Done():
			return errInterrupted(ctx.Err())
		}
	}
}

// transferOutcome reports whether an event ends the wait for a transfer, and with which result. A departure does not
// show where the participant has gone, so the rooms are checked.
func (st *sessionState) transferOutcome(ctx context.Context, c Transfer, e Event) (done bool, err error) {
	departs := false
	switch e := e.(type) {
	case MoveFailed:
		return e.ID == c.Target, e.Err()
	case Left:
		if departs = e.P.ID == c.Target; departs && e.Reason != ByMove && e.Reason != ByLoss {
			return true, errNoMember()
		}
	case Elsewhere:
		departs = e.P.ID == c.Target && e.Gone
	}
	if !departs {
		return false, nil
	}
	if stays, err := st.hasParticipant(ctx, st.room, c.Target); stays || err != nil {
		return err != nil, err
	}
	target, _ := Normalize(string(c.Room)) // the room has accepted the name
	if moved, err := st.hasParticipant(ctx, target, cmp.Or(c.ID, c.Target)); moved || err != nil {
		return true, err
	}
	return true, errNoMember()
}

// hasParticipant reports whether a participant is in a room or in one of its groups. The waiting room counts only for
// another room than the session's.
func (st *sessionState) hasParticipant(ctx context.Context, room RoomID, id ParticipantID) (bool, error) {
	link, at, err := st.route.admitter.AddMember(ctx, ServiceRequest(room, st.dialect), NewOutbox(0, nil))
	if CodeOf(err) == NotFound {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if room == st.room {
		at.Knocking = nil
	}
	all := slices.Concat(at.Participants, at.Elsewhere, at.Knocking)
	return slices.ContainsFunc(all, func(p Participant) bool { return p.ID == id }), link.Leave(ctx, ByWish)
}

// ResolveSpecs sets the function that returns the spec from which a move opens a room that is not running, or nil. It
// receives JoinRequest.Create. Without it, that field is used as it is.
func (l *Local) ResolveSpecs(resolve func(ctx context.Context, room RoomID, requested *Spec) (*Spec, error)) {
	l.resolveSpec.Store(&resolve)
}

// transferRequest returns the request that executes a Transfer. Credentials for the old room do not apply to the new
// one, nor do permissions to moderate. Permissions that the participant has lost stay withheld, and revoking the old
// grant still ends the session.
func (r *route) transferRequest(c Transfer) JoinRequest {
	was := r.req.Grant
	g := Grant{
		Holder: was.Holder, Issuer: was.Issuer, Issued: was.Issued, Private: was.Private,
		Role: min(was.Role, Speaker), Without: r.self.Role.Permissions() &^ r.self.granted(),
	}
	if was.Kind != GrantPassword {
		g.ID = was.ID
	}
	if c.Role != NoRole {
		g.Kind, g.Role, g.Add = GrantServer, c.Role, was.Add&r.self.granted()&Speaker.Permissions()
	}
	return JoinRequest{
		Room: c.Room, Create: c.Create, ID: c.ID, User: r.self.User, Name: r.self.Name, Attrs: r.self.Attrs, Dependent: r.self.Dependent,
		Grant: g, Key: r.req.Key, CallerKey: r.req.CallerKey, TemporaryKey: r.req.TemporaryKey, AsGuest: r.self.AsGuest,
	}
}

// completeMove sets the fields of a move's request that follow from the session.
func (st *sessionState) completeMove(req JoinRequest) JoinRequest {
	self := &st.route.self
	req.ID = cmp.Or(req.ID, self.ID)
	req.Kind, req.Dialect, req.ListedAs = st.kind, self.Dialect, self.ListedAs
	req.Shows, req.Remote = self.Shows, self.Remote
	req.Wake, req.Parent = nil, ""
	return req
}

// move implements Move, except for publishing the streams again.
func (st *sessionState) move(ctx context.Context, req JoinRequest) error {
	self, shows := st.route.self, st.route.self.Shows.Has(ShowsMoves)
	req = st.completeMove(req)
	if !shows {
		req.Shows &^= ShowsBreakouts // the client would look for the group in the room that it joined
	}
	switch {
	case req.Room == st.room:
		return errSameRoom()
	case req.ID != self.ID && !shows:
		return errFixedID()
	case st.waiting && !shows:
		return Errorf(Forbidden, "you have not been admitted from the waiting room yet").WithReason("refusal.waiting")
	}
	link, out, at, err := st.joinTarget(ctx, req)
	if err != nil {
		return err
	}
	was, err := st.viewBeforeMove(ctx, at)
	if err != nil {
		_ = link.Leave(ctx, ByMove)
		return err
	}
	st.pausePictures()
	st.pauseSubscriptions()
	st.endCall(ByMove)
	st.replaceHome(ctx, req, link, out, at)
	st.startCall()
	st.local.places.followMove(st)
	if !shows {
		st.route.alias = new(was.Room)
	}
	is, err := st.enterInitialGroup(ctx, at)
	if err != nil {
		st.abort()
		return err
	}
	st.carryObjection(ctx, was.Self, &is.Self)
	st.enterRoom(was, SessionMoved{At: is, Title: cmp.Or(at.Room.Title, string(at.Room.ID))})
	return nil
}

// viewBeforeMove returns the client's view of the room that it leaves for target, or the reason why it stays.
func (st *sessionState) viewBeforeMove(ctx context.Context, target Snapshot) (Snapshot, error) {
	if target.Waiting && !target.Self.Shows.Has(ShowsMoves) {
		return Snapshot{}, Errorf(Forbidden, "the room has a waiting room, into which this client cannot be moved").WithReason("refusal.moveToWaiting")
	}
	waited := st.waiting
	view, _, err := st.retakeView(ctx)
	if err == nil && view.Waiting && !waited {
		err = Errorf(Forbidden, "the participant was sent to the waiting room").WithReason("refusal.otherWaiting")
	}
	return view, err
}

// joinTarget adds a membership in the target of a move.
func (st *sessionState) joinTarget(ctx context.Context, req JoinRequest) (Link, *Outbox, Snapshot, error) {
	requested, resolve, out := req.Create, st.local.resolveSpec.Load(), st.out.newSibling()
	if resolve != nil {
		var err error
		if req.Create, err = (*resolve)(ctx, req.Room, requested); err != nil {
			return nil, nil, Snapshot{}, err
		}
	}
	link, at, err := st.local.admitMember(ctx, st.route.admitter, req, out)
	return link, out, at, err
}

// replaceHome makes a new membership the session's only one, and leaves the previous rooms.
func (st *sessionState) replaceHome(ctx context.Context, req JoinRequest, link Link, out *Outbox, at Snapshot) {
	home, group := st.links()
	defer st.out.End(errNoMember()) // after leaving; wakes the peers that wait to queue a message
	st.replaceOutbox(out)
	st.local.mu.Lock() // Sessions reads the room and the id
	st.mu.Lock()
	st.home, st.group, st.room, st.self = link, nil, req.Room, at.Self.ID
	limited := st.maxBitrate != at.Room.MaxBitrate
	st.maxBitrate, st.codecs = at.Room.MaxBitrate, at.Room.Codecs()
	st.route.start(req, at)
	peers := slices.Clone(st.peers)
	st.mu.Unlock()
	st.local.mu.Unlock()
	for _, l := range []Link{group, home} {
		if l != nil {
			_ = l.Leave(ctx, ByMove) // fails only if the membership has ended
		}
	}
	for _, pc := range peers {
		if limited {
			_ = pc.Limit(pc.bitrate) // fails only if the peer is closed
		}
	}
}

// start resets the route to a room that the session has just joined.
func (r *route) start(req JoinRequest, at Snapshot) {
	req.Secret, req.Create, req.Grant = "", nil, cmp.Or(at.Grant, req.Grant)
	*r = route{admitter: r.admitter, alias: r.alias, timer: r.timer, req: req, info: at.Room, self: at.Self, version: at.Version}
}

// pauseSubscriptions stops all media to the client. A stream resumes if the next room has it too.
func (st *sessionState) pauseSubscriptions() {
	st.mu.Lock()
	pubs := slices.Collect(maps.Keys(st.subs))
	for pub := range st.known.All() { // a mix needs no subscription
		pubs = append(pubs, pub)
	}
	st.mu.Unlock()
	for _, pub := range pubs {
		st.forgetAudience(pub)
	}
}

// enterRoom applies the session's new room to its peers and queues the events of the move. The session's own streams
// stay closed until republish has announced them.
func (st *sessionState) enterRoom(was Snapshot, moved SessionMoved) {
	room := st.currentRoom()
	st.mu.Lock()
	st.waiting, st.talking, st.quality.reported = moved.At.Waiting, false, 0
	st.devices.unsent.Add = st.devices.off
	for _, p := range st.ownPubs {
		p.carried, p.reported = p.published, [2]Codec{}
	}
	peers := slices.Clone(st.peers)
	st.mu.Unlock()
	for _, pc := range peers {
		pc.ChangeRoom(room)
	}
	st.applyPermissions(moved.At.Self.Can)
	events := slices.DeleteFunc(diffViews(was, moved.At), func(e Event) bool { return !st.enforce(e) })
	if moved.Title == "" || !moved.At.Self.Shows.Has(ShowsMoves) {
		st.pending = append(st.pending, events...)
	}
	moved.At = st.withoutEncrypted(moved.At)
	st.pending = append(st.pending, moved)
	st.route.unsynced, st.route.unsent = true, true
	st.local.count.moves.Add(1)
}

// republish announces the streams that the session has carried to its room, without the tracks that are not permitted
// there. A stream that the room refuses ends.
func (st *sessionState) republish(ctx context.Context) {
	if !st.route.unsent || st.waiting {
		return
	}
	if st.syncGroup(ctx); st.group != nil && st.route.unsynced {
		return // the group must have the forced mutes first
	}
	st.route.unsent = false
	for _, was := range st.carriedPublications() {
		p, err := was, error(errNoTrack)
		for _, t := range tracks() {
			if p.set(t, min(p.State(t), Muted)); !st.can.Has(permissionFor(p.Source, t)) {
				p.set(t, Absent)
			}
		}
		hasTracks := p.Audio != Absent || p.Video != Absent
		wasEmpty := was.Audio == Absent && was.Video == Absent
		if hasTracks || wasEmpty {
			err = st.link.Do(ctx, Publish{Publication: p})
		}
		switch CodeOf(err) {
		case 0, Closed:
		case Unavailable:
			st.route.unsent = true
			st.wakeAfter(moveRetry)
		default:
			was.Owner = st.self
			st.endPublication(was)
			st.pending = append(st.pending, Unpublished{Pub: was})
		}
	}
}

var errNoTrack = Errorf(Forbidden, "you are not allowed to publish").WithReason("refusal.publish")

// carriedPublications returns the streams that the session's room has not announced yet.
func (st *sessionState) carriedPublications() []Publication {
	return slices.DeleteFunc(st.published(), func(p Publication) (announced bool) {
		st.updateOwnPub(p.ID, func(f *ownPublication) { announced = !f.carried })
		return announced
	})
}
