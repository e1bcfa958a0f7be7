package bridge

import (
	"context"
	"errors"
	"strings"
)

// Join takes a seat in a room of this process.
func (l *Local) Join(ctx context.Context, req JoinRequest) (*Session, error) {
	return l.JoinAt(ctx, l, req)
}

// JoinAt takes a seat at some place for a client of this process. It is for Hosts
// that know more places than this one; the session is the Local's.
func (l *Local) JoinAt(ctx context.Context, p Admitter, req JoinRequest) (*Session, error) {
	out := newOutbox(l.cfg.Outbox, req.Wake, &l.count)
	link, at, err := l.take(ctx, p, req, out)
	if err != nil {
		l.count.refused.Add(1)
		return nil, err
	}
	h := newHeldSeat(l, link, req.Room, at, out)
	s := &Session{Link: link, At: at, hold: h}
	h.holder = s
	l.mu.Lock()
	closed := l.closed
	if !closed {
		l.holds[h] = struct{}{}
		l.count.sessions.Add(1)
	}
	l.mu.Unlock()
	if closed {
		_ = link.Leave(ctx, ByShutdown)
		return nil, errShutdown()
	}
	return s, nil
}

// take takes the seat, unless a client has to wait before it gives another secret. One
// whose dialect knows it for invited does not guess.
func (l *Local) take(ctx context.Context, p Admitter, req JoinRequest, out *Outbox) (Link, Snapshot, error) {
	if l.cfg.LoginLimiter == nil || req.Secret == "" || req.Invited || req.trusted() {
		return p.AddMember(ctx, req, out)
	}
	c := Credentials{Dialect: req.Dialect, Remote: req.Remote, Room: req.Room, Secret: req.Secret}
	if err := l.cfg.LoginLimiter.Try(c); err != nil {
		return nil, Snapshot{}, err
	}
	link, at, err := p.AddMember(ctx, req, out)
	if err == nil {
		l.cfg.LoginLimiter.Opened(c)
	}
	return link, at, err
}

// AddMember takes a seat in a room of this process. The outbox is told everything that
// is newer than the snapshot.
func (l *Local) AddMember(ctx context.Context, req JoinRequest, out *Outbox) (Link, Snapshot, error) {
	if err := checkRequest(req); err != nil {
		return nil, Snapshot{}, err
	}
	for {
		s, at, err := l.seat(ctx, req, out)
		switch {
		case err == nil:
			return s, at, nil
		case CodeOf(err) == Closed || errors.Is(err, errDoorChanged):
			// The room has just ended, or its door has just changed: ask anew.
		default:
			return nil, Snapshot{}, err
		}
	}
}

func (l *Local) seat(ctx context.Context, req JoinRequest, out *Outbox) (seat, Snapshot, error) {
	r, err := l.room(ctx, req)
	if err != nil {
		return seat{}, Snapshot{}, err
	}
	d, err := r.knock(ctx, req)
	if err != nil {
		return seat{}, Snapshot{}, err
	}
	if d.invited {
		if req, err = l.invited(ctx, req); err != nil {
			return seat{}, Snapshot{}, err
		}
	}
	p, err := passOf(d, req, l.cfg.Check)
	if err != nil {
		return seat{}, Snapshot{}, err
	}
	return r.join(ctx, req, d, p, out)
}

// room finds the room of a request, or makes it.
func (l *Local) room(ctx context.Context, req JoinRequest) (*room, error) {
	r, err := l.find(req.Room)
	if err == nil || req.Create == nil {
		return r, err
	}
	s := *req.Create
	s.ID = req.Room
	if !req.trusted() {
		s.Maker.User, s.Maker.Remote = req.User, req.Remote
	}
	if s, err = prepareSpec(s, l.cfg.Defaults); err != nil {
		return nil, err
	}
	restore := func(*room) {}
	if !req.trusted() { // the liveness probe opens a room, and must not depend on the store
		if restore, err = l.loadRoom(ctx, s); err != nil {
			return nil, err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.rooms[req.Room]; r != nil {
		return r, nil // made by another one meanwhile
	}
	return l.open(s, restore)
}

// invited looks whether somebody shows an invitation: its code in the place of the
// password, and behind it, after a blank, the password if the room has one.
func (l *Local) invited(ctx context.Context, req JoinRequest) (JoinRequest, error) {
	var code UUID
	first, password, _ := strings.Cut(string(req.Secret), " ")
	if req.Invited || l.cfg.Invite == nil || code.UnmarshalText([]byte(first)) != nil {
		return req, nil
	}
	valid, err := l.cfg.Invite(ctx, req.Room, code)
	if valid {
		req.Invited, req.Secret = true, Secret(password)
	}
	return req, err
}
