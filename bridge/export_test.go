package bridge

import (
	"context"
	"fmt"
)

// Fresh returns the snapshot that the session would get if it joined now. It omits the session's own publications.
func (s *Session) Fresh(ctx context.Context) (at Snapshot, err error) {
	st := s.state.home.(localLink)
	err = st.room.do(ctx, request{call: func(r *room) error {
		if !r.members.has(st.member) {
			return errNoMember()
		}
		out := st.member.out
		st.member.out = nil // without its filter
		at = r.snapshot(st.member)
		st.member.out = out
		return nil
	}})
	return at, err
}

// Leftovers describes the member and stream state that remains in a room.
func (l *Local) Leftovers(ctx context.Context, id RoomID) (left string, err error) {
	r, err := l.find(id)
	if err != nil {
		return "", err
	}
	err = r.do(ctx, request{call: func(r *room) error {
		for what, n := range map[string]int{
			"members": len(r.members.byID), "order": len(r.members.order), "publications": len(r.pubs), "their order": len(r.pubOrder),
			"away": len(r.deadlines.away), "inside": r.members.inside, "waiting": r.members.waiting,
		} {
			if n != 0 {
				left += fmt.Sprint(n, " ", what, " ")
			}
		}
		if len(r.recorders) > 0 || r.recording || !r.speaker.IsZero() {
			left += "a recorder or a speaker"
		}
		return nil
	}})
	return left, err
}

// Holds counts the sessions and resume tokens that a Local holds.
func (l *Local) Holds() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.sessions) + len(l.away)
}

// Stall blocks a room's loop until release is called.
func (l *Local) Stall(ctx context.Context, id RoomID) (release func()) {
	in, out := make(chan struct{}), make(chan struct{})
	go l.call(ctx, id, func(*room) error {
		close(in)
		<-out
		return nil
	})
	<-in
	return func() { close(out) }
}

// Carries returns the publications that a peer of the session receives and sends.
func (s *Session) Carries(id PeerID) (receives, sends []PublicationID) {
	st := s.state
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, pc := range st.peers {
		if pc.ID() == id {
			return sortedIDs(pc.receives), sortedIDs(pc.sends)
		}
	}
	return nil, nil
}
