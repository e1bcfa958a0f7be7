package bridge

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// LocalSession is a handle to a session of this process, for draining the node. The room may be remote.
type LocalSession struct {
	Room    RoomID
	Self    ParticipantID
	Kind    Kind
	Dialect string

	state *sessionState
}

// Sessions lists all sessions, including detached ones, sorted by participant id.
func (l *Local) Sessions() []LocalSession {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := make([]LocalSession, 0, len(l.sessions))
	for st := range l.sessions {
		list = append(list, LocalSession{Room: st.room, Self: st.self, Kind: st.kind, Dialect: st.dialect, state: st})
	}
	slices.SortFunc(list, func(a, b LocalSession) int { return cmp.Compare(a.Self.String(), b.Self.String()) })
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

// CountParticipants counts the sessions of this process, including detached ones. Hidden and federated
// participants do not count.
func (l *Local) CountParticipants() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for st := range l.sessions {
		if !st.kind.Hidden() && st.kind != Federated {
			n++
		}
	}
	return n
}

// Meeting reports whether a room of this process has participants, or had one within the last moment. That covers
// a user who reloads the page, and so leaves and rejoins.
func (l *Local) Meeting(ctx context.Context, id RoomID, moment time.Duration) bool {
	on, err := callRoomByID(ctx, l, id, func(r *room) (bool, error) {
		left := slices.ContainsFunc(r.gone, func(d Departed) bool { return time.Since(d.At) < moment })
		return r.inside+r.waiting > 0 || left, nil
	})
	return on && err == nil
}

// Warn notifies the session of the time at which its node shuts down.
func (s LocalSession) Warn(at time.Time) { s.state.push(Restarting{At: at}) }

// SeatInfo describes the membership of a client of this process in a local or remote room.
type SeatInfo struct {
	Room        RoomID
	Participant ParticipantID
	Kind        Kind
	Dialect     string
}

// Seats returns the memberships of this process's clients, including detached and waiting ones, in no particular
// order.
func (l *Local) Seats() []SeatInfo {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]SeatInfo, 0, len(l.sessions))
	for st := range l.sessions {
		all = append(all, SeatInfo{Room: st.room, Participant: st.self, Kind: st.kind, Dialect: st.dialect})
	}
	return all
}
