package bridge

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"
)

// LocalSession is a handle to a session of this process. The room may be remote.
type LocalSession struct {
	Room    RoomID
	Self    ParticipantID
	Kind    Kind
	Dialect string
	Shows   Features
	Grant   Grant
	User    UserID

	Detached  bool // see Session.Detach
	Companion bool // Self is then its parent

	state *sessionState
}

// BindSignIn makes the session of a signed-in guest end with the grant of its sign-in, in addition to the grant that has
// admitted it. Only this node stores that, so a dialect calls it again after a resumption.
func (s *Session) BindSignIn(g Grant) { s.state.signIn.Store(&g) }

// Grants returns the grants whose revocation ends the session.
func (s LocalSession) Grants() []Grant {
	if signIn := s.state.signIn.Load(); signIn != nil {
		return []Grant{s.Grant, *signIn}
	}
	return []Grant{s.Grant}
}

// Sessions lists the sessions of visible participants, including detached and waiting ones, sorted by participant id.
func (l *Local) Sessions() []LocalSession {
	return slices.DeleteFunc(l.SessionsWithHidden(), func(s LocalSession) bool { return s.Kind.Hidden() })
}

// SessionsWithMedia is like Sessions, but adds one companion of each participant whose own session is on another node.
func (l *Local) SessionsWithMedia() []LocalSession {
	all, listed := l.SessionsWithHidden(), map[ParticipantID]bool{}
	for _, s := range all {
		listed[s.Self] = listed[s.Self] || !s.Kind.Hidden()
	}
	return slices.DeleteFunc(all, func(s LocalSession) bool {
		if s.Companion && !listed[s.Self] {
			listed[s.Self] = true
			return false
		}
		return s.Kind.Hidden()
	})
}

// SessionsWithHidden is like Sessions, but includes hidden clients and services. Participant ids are not unique in
// this list: a client's session on a bus can have the id of its session in a meeting. It omits those of AdminService,
// which have neither a client nor a grant, because periodic checks would copy the thousands that event streams can have.
func (l *Local) SessionsWithHidden() []LocalSession {
	l.mu.Lock()
	var listed []*sessionState
	for s := range l.sessions {
		if s.kind != Service || s.dialect != AdminService {
			listed = append(listed, s)
		}
	}
	list := make([]LocalSession, 0, len(listed))
	detached := make(map[*sessionState]bool, len(l.away))
	for _, s := range l.away {
		detached[s] = true
	}
	for _, s := range listed {
		list = append(list, LocalSession{
			Room: s.room, Self: s.self, Kind: s.kind, Dialect: s.dialect, Shows: s.shows,
			Grant: s.route.req.Grant, User: s.route.req.User, Detached: detached[s], Companion: s.isCompanion(), state: s,
		})
	}
	l.mu.Unlock()
	slices.SortFunc(list, func(a, b LocalSession) int { return bytes.Compare(a.Self.uuid[:], b.Self.uuid[:]) })
	return list
}

// Dismiss ends the session as if its room had ended with ByShutdown. The dialect then disconnects the client,
// which reconnects to another node. The room continues, and its other participants receive Left. Dismiss does
// nothing if the session has already ended.
func (s LocalSession) Dismiss(ctx context.Context) error {
	s.state.mu.Lock()
	over := s.state.over
	s.state.mu.Unlock()
	if over {
		return nil
	}
	s.state.push(Ended{Reason: ByShutdown})
	s.state.outbox().End(Errorf(Closed, "the server is shutting down"))
	return s.state.link.Leave(ctx, ByShutdown)
}

// EndRevoked ends sessions as a kick with RevokedReason does. Their media stops even if their rooms are unreachable.
func EndRevoked(ctx context.Context, sessions []LocalSession) {
	var leaving sync.WaitGroup
	for _, s := range withCompanions(sessions) {
		st := s.state
		if st.outbox().Over() {
			continue
		}
		st.local.cfg.Log.Info("session ended: access revoked", "room", string(s.Room), "participant", s.Self.String(), "grant", string(s.Grant.ID))
		st.push(Kicked{Reason: RevokedReason})
		st.outbox().End(Errorf(Closed, "your access to the room was revoked"))
		home, _ := st.links() // the session leaves its breakout group when it has read the event
		leaving.Go(func() {
			st.closePeers()
			_ = home.Leave(ctx, ByModerator) // fails only if the membership has ended or the room is lost
		})
	}
	leaving.Wait()
}

// CountParticipants counts SessionsWithMedia, except for federated participants.
func (l *Local) CountParticipants() int {
	return len(slices.DeleteFunc(l.SessionsWithMedia(), func(s LocalSession) bool { return s.Kind == Federated }))
}

// Meeting reports whether a room of this process has participants, or had one within the last moment. That covers
// a user who reloads the page, and so leaves and rejoins.
func (l *Local) Meeting(ctx context.Context, id RoomID, moment time.Duration) bool {
	on, err := callRoomByID(ctx, l, id, func(r *room) (bool, error) {
		left := slices.ContainsFunc(r.gone, func(d Departed) bool { return time.Since(d.At) < moment })
		return r.members.inside+r.members.waiting > 0 || left, nil
	})
	return on && err == nil
}

// Warn notifies the session of the time at which its node shuts down, unless the session already knows that time. A
// zero time cancels the warning, if there was one.
func (s LocalSession) Warn(at time.Time) {
	s.state.mu.Lock()
	known := s.state.restartAt.Equal(at)
	s.state.restartAt = at
	s.state.mu.Unlock()
	if !known {
		s.state.push(Restarting{At: at})
	}
}
