package bridge

import "context"

// Host gives a dialect access to rooms, whether they are local or remote.
type Host interface {
	// Create creates a room. It returns Exists if the id is in use.
	Create(ctx context.Context, s Spec) error
	// Lookup returns the public state of a room, or NotFound.
	Lookup(ctx context.Context, id RoomID) (Info, error)
	// List returns all rooms except unlisted ones, sorted by id.
	List(ctx context.Context) ([]Info, error)
	// ReadMembers returns the Info, the participants and the publications that a ServiceRequest would see, usually
	// without joining. A nil selection reads all of them. It returns NotFound if the room is not running.
	ReadMembers(ctx context.Context, id RoomID, only *Selection) (Snapshot, error)
	// Join joins a room. Its errors, in order of precedence, are NotFound, Banned, WrongSecret, Unauthenticated (a
	// required secret is missing), RoomLocked and RoomFull. A ban of only the address is checked after the secret.
	Join(ctx context.Context, req JoinRequest) (*Session, error)
	// Resume resumes a detached session. It returns NotFound if the session no longer exists.
	Resume(ctx context.Context, token ResumeToken) (*Session, error)
}

// Session is a dialect's handle for one joined client. It belongs to the goroutine that serves the client.
//
// A session enforces the events that it reads: when Drain returns an event, its effects have been applied to the
// peers. Commands go directly to the room through the Link.
type Session struct {
	Link
	At Snapshot
	// Memo holds dialect state that survives Detach and Resume. This package does not interpret it.
	Memo any

	state *sessionState
}

// Ready is signalled when there are events to Drain.
func (s *Session) Ready() <-chan struct{} { return s.state.outbox().Ready() }

// WakeBy makes the session signal the given channel, which has a capacity of 1, instead of its own. It is for a
// dialect that resumes one of several sessions.
func (s *Session) WakeBy(wake chan struct{}) {
	if s.state.heldBy(s) {
		s.state.setWakeChannel(wake)
	}
}

// Drain returns the unread events. When the membership has ended, it returns the last events together with an
// error: Lagged if the client was too slow, otherwise Closed.
func (s *Session) Drain(ctx context.Context) ([]Event, error) {
	if !s.state.heldBy(s) {
		return nil, errDetached()
	}
	return s.state.drain(ctx, nil)
}

// Leave leaves the room and closes the peers, even if ctx is done. It is idempotent and does nothing after Detach.
func (s *Session) Leave(ctx context.Context, why Reason) error {
	if !s.state.heldBy(s) {
		return nil
	}
	return s.state.leave(ctx, why)
}

// Enter leaves the waiting room after Admitted. After nil, the client waits for the next event: that is Entered, unless a
// moderator has withdrawn the admission or the session has ended. RoomFull means that the room has no place for the client.
// After Unavailable, the client is still admitted, and should try again or reconnect.
func (s *Session) Enter(ctx context.Context) error {
	err := s.Do(ctx, Enter{})
	if code := CodeOf(err); code == Forbidden || code == Closed {
		return nil
	}
	return err
}

// EndAdmission sends that command, before Leave. If it fails, the admission ends as after a lost connection.
func (s *Session) EndAdmission(ctx context.Context, c EndAdmission) {
	if s.state.heldBy(s) {
		_ = s.Do(ctx, c)
	}
}

// Connect creates a peer for this session. The peer receives only the streams that the participant may publish,
// and sends only those that it may subscribe to. The session closes the peer when the membership ends or the
// client is moved to the waiting room. Drain returns no events of a closed peer.
//
// Connect returns Forbidden while the client is waiting (see PeerOptions.Waits), and TooMany if the session has
// reached its peer limit.
func (s *Session) Connect(ctx context.Context, o PeerOptions) (Peer, error) {
	if !s.state.heldBy(s) {
		return nil, errDetached()
	}
	return s.state.connect(ctx, o)
}

// Peers returns the open peers of the session, oldest first. After Resume they are
// those of the session that was detached.
func (s *Session) Peers() []Peer { return s.state.openPeers() }

// PeerCount returns the number of open peers.
func (s *Session) PeerCount() int {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return len(s.state.peers)
}

// Published returns the session's own publications, in the state of the last drained event or detected unmute.
func (s *Session) Published() []Publication { return s.state.published() }

func errDetached() error { return Errorf(Closed, "the session is detached") }
