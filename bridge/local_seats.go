package bridge

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// LocalSession is a session of this process, for whoever empties it. The room may run
// elsewhere.
type LocalSession struct {
	Room    RoomID
	Self    ParticipantID
	Kind    Kind
	Dialect string

	hold *heldSeat
}

// Sessions lists all sessions, by participant, those of clients that are away too.
func (l *Local) Sessions() []LocalSession {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := make([]LocalSession, 0, len(l.holds))
	for h := range l.holds {
		list = append(list, LocalSession{Room: h.room, Self: h.self, Kind: h.kind, Dialect: h.dialect, hold: h})
	}
	slices.SortFunc(list, func(a, b LocalSession) int { return cmp.Compare(a.Self.String(), b.Self.String()) })
	return list
}

// Dismiss ends the session as the end of its room by ByShutdown would, so that the
// client is sent away in the words of its dialect and comes back to another node. The
// room goes on; the others in it are told Left. One that is over is left alone.
func (s LocalSession) Dismiss(ctx context.Context) error {
	s.hold.mu.Lock()
	over := s.hold.over
	s.hold.mu.Unlock()
	if over {
		return nil
	}
	s.hold.out.Push(Ended{Reason: ByShutdown})
	s.hold.out.End(Errorf(Closed, "the server is shutting down"))
	return s.hold.link.Leave(ctx, ByShutdown)
}

// CountParticipants counts the sessions of people of this process, those who are away for a moment
// too: programs and people of other servers do not count.
func (l *Local) CountParticipants() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for h := range l.holds {
		if !h.kind.Hidden() && h.kind != Federated {
			n++
		}
	}
	return n
}

// Meeting reports whether people of this process meet in a room, or did so a moment ago:
// who reloads a page leaves and comes back.
func (l *Local) Meeting(ctx context.Context, id RoomID, moment time.Duration) bool {
	on, err := askIn(ctx, l, id, func(r *room) (bool, error) {
		left := slices.ContainsFunc(r.gone, func(d Departed) bool { return time.Since(d.At) < moment })
		return r.inside+r.waiting > 0 || left, nil
	})
	return on && err == nil
}

// Warn tells the session when its node goes.
func (s LocalSession) Warn(at time.Time) { s.hold.out.Push(Restarting{At: at}) }

// SeatInfo is a seat that a client of this process has, in a room of any node.
type SeatInfo struct {
	Room        RoomID
	Participant ParticipantID
	Kind        Kind
	Dialect     string
}

// Seats returns the seats of the clients of this process, also of those who are away
// for a moment or wait, in no order.
func (l *Local) Seats() []SeatInfo {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]SeatInfo, 0, len(l.holds))
	for h := range l.holds {
		all = append(all, SeatInfo{Room: h.room, Participant: h.self, Kind: h.kind, Dialect: h.dialect})
	}
	return all
}
