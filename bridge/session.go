package bridge

import "context"

// Host is how a dialect reaches rooms, wherever they run.
type Host interface {
	// Create makes a room. Exists: there is one of that id.
	Create(ctx context.Context, s Spec) error
	// Lookup tells what may be known of a room. NotFound: there is none.
	Lookup(ctx context.Context, id RoomID) (Info, error)
	// List tells of all rooms that are not unlisted, by id.
	List(ctx context.Context) ([]Info, error)
	// Join takes a seat. NotFound, Banned, WrongSecret, Unauthenticated (a secret is
	// needed and none was given), RoomLocked, RoomFull, in this order.
	Join(ctx context.Context, req JoinRequest) (*Session, error)
	// Resume takes a seat again that was left by Detach. NotFound: it is gone.
	Resume(ctx context.Context, token ResumeToken) (*Session, error)
}

// Session is what a dialect holds for one joined client. It belongs to the
// goroutine that serves the client.
//
// It enforces what it reads: by the time that Drain returns an event, the peers
// have been told what follows from it. Commands go straight to the room by the
// Link.
type Session struct {
	Link
	At Snapshot
	// Memo is for the dialect to keep what it will want to know again after Detach
	// and Resume. Nobody else looks at it.
	Memo any

	hold *heldSeat
}

// Ready is signalled when there is something to Drain.
func (s *Session) Ready() <-chan struct{} { return s.hold.out.Ready() }

// WakeBy makes the session signal another channel than its own, for a dialect that
// resumes one of several sessions. Its capacity is 1.
func (s *Session) WakeBy(wake chan struct{}) {
	if s.hold.heldBy(s) {
		s.hold.out.rewake(wake)
	}
}

// Drain returns the unread events. The error is not nil when the seat is lost; it
// comes with the last events: Lagged for a client that was too slow, else Closed.
func (s *Session) Drain(ctx context.Context) ([]Event, error) {
	if !s.hold.heldBy(s) {
		return nil, errDetached()
	}
	return s.hold.drain(ctx, nil)
}

// Leave gives up the seat and closes the peers. It is idempotent, does nothing
// after Detach, and is done even if ctx has ended.
func (s *Session) Leave(ctx context.Context, why Reason) error {
	if !s.hold.heldBy(s) {
		return nil
	}
	return s.hold.leave(ctx, why)
}

// Connect makes a peer that acts for this session: it may receive only what this
// participant may publish, and send only what it may subscribe to. The session
// closes it when the seat is lost, or its client has to wait; no event of a closed
// peer is returned by Drain. Forbidden: the client waits; see PeerOptions.Waits. TooMany: the session has
// as many peers as it may.
func (s *Session) Connect(ctx context.Context, o PeerOptions) (Peer, error) {
	if !s.hold.heldBy(s) {
		return nil, errDetached()
	}
	return s.hold.connect(ctx, o)
}

// Peers returns the open peers of the session, oldest first. After Resume they are
// those of the session that was detached.
func (s *Session) Peers() []Peer { return s.hold.peersNow() }

// Carries returns which publications a peer of the session receives and sends. It
// is how a dialect finds its legs after Resume.
func (s *Session) Carries(id PeerID) (receives, sends []PublicationID) {
	return s.hold.carries(id)
}

// Published returns the session's own publications as they were told last.
func (s *Session) Published() []Publication { return s.hold.published() }

func errDetached() error { return Errorf(Closed, "the session is detached") }
