package nkmedia

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// seat is one of this client's participants in a room. At most one of its sessions publishes: some
// dialects show one camera per participant, so a second publisher gets a seat of its own.
type seat struct {
	s       *speaker
	session *bridge.Session
	room    bridge.RoomID
	conf    conference
	waiting bool               // to be let in
	self    bridge.Participant // as the room sees it
	all     []*media
	reads   bool   // it is kept for the message log, too
	rest    func() // cancels the timer that ends reads; may be nil
}

// maxSeat is how many sessions share a seat. A room allows a participant no more peer connections.
const maxSeat = 250

// assignSeat gives a session a seat in a room, and joins if none has space for it.
func (s *speaker) assignSeat(ctx context.Context, room bridge.RoomID, m *media) error {
	i := slices.IndexFunc(s.seats, func(t *seat) bool {
		return t.room == room && len(t.all) < maxSeat && (m.kind == listen || t.publisher() == nil)
	})
	if i < 0 {
		var attrs map[string]string
		if m.kind == publish { // so that the others are told once of both
			attrs, m.noted = map[string]string{attrSession + m.id: m.publishes()}, true
		}
		if _, err := s.sit(ctx, room, attrs); err != nil {
			return err
		}
		i = len(s.seats) - 1
	}
	m.seat = s.seats[i]
	m.seat.all = append(m.seat.all, m)
	return nil
}

// sit joins a room as a visible participant.
func (s *speaker) sit(ctx context.Context, room bridge.RoomID, attrs map[string]string) (*seat, error) {
	t := &seat{s: s, room: room}
	x, err := s.join(ctx, bridge.JoinRequest{
		Room: room, User: s.grant.User, Name: s.user, Secret: s.secrets[room], AtMost: s.grant.Role, Add: s.grant.Add, Attrs: attrs,
		Without: s.takenIn(ctx, room),
	}, t)
	if err != nil {
		return nil, s.guessed(room, err)
	}
	t.session, t.waiting, t.conf, t.self = x, x.At.Waiting, confOf(x.At.Room), x.At.Self
	dropSnapshot(x)
	s.seats = append(s.seats, t)
	if _, barred := s.barred[room]; barred {
		delete(s.barred, room)
		if s.wants(string(room)) {
			s.watchRoom(ctx, room, false)
		}
	}
	return t, nil
}

// seatIn returns one of this client's seats in a room, or nil. Seats in the waiting room do not
// count.
func (s *speaker) seatIn(room bridge.RoomID) *seat {
	i := slices.IndexFunc(s.seats, func(t *seat) bool { return t.room == room && !t.waiting })
	if i < 0 {
		return nil
	}
	return s.seats[i]
}

// inside reports whether this client has a seat in a room, and does not wait.
func (s *speaker) inside(room bridge.RoomID) bool { return s.seatIn(room) != nil }

// publisher returns the session that publishes.
func (t *seat) publisher() *media {
	i := slices.IndexFunc(t.all, func(m *media) bool { return m.kind != listen })
	if i < 0 {
		return nil
	}
	return t.all[i]
}

// drop takes the seat from a session. With the last one it is given up.
func (t *seat) drop(ctx context.Context, m *media) {
	t.all = slices.DeleteFunc(t.all, func(o *media) bool { return o == m })
	if w := t.s.watches[t.room]; w != nil && !t.waiting && !t.reads && len(t.all) == 0 && !w.controls && w.reads() && w.roster.used() {
		t.reads = t.session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrReads: "1"}}) == nil
	}
	t.vacate(ctx)
}

// vacate leaves the room if the seat has no sessions and does not read.
func (t *seat) vacate(ctx context.Context) {
	if len(t.all) > 0 || t.reads || !slices.Contains(t.s.seats, t) {
		return
	}
	if t.rest != nil {
		t.rest()
	}
	t.s.seats = slices.DeleteFunc(t.s.seats, func(o *seat) bool { return o == t })
	t.s.leave(ctx, t.session)
}

// loss is the permissions that a moderator has taken from the client in a room. A listener leaves
// the room when it loses its permission, and its next session must not get it back.
type loss struct {
	room time.Time // when it was made
	can  bridge.Permissions
}

// lose records the revoked permissions for the client's next join.
func (t *seat) lose() {
	lost := (t.s.losses[t.room].can | t.session.At.Self.Can) &^ t.self.Can
	if len(t.s.losses) >= maxCached {
		clear(t.s.losses)
	}
	t.s.losses[t.room] = loss{t.session.At.Room.Created, lost}
}

// takenIn returns what a moderator has taken from the client in a room.
func (s *speaker) takenIn(ctx context.Context, room bridge.RoomID) bridge.Permissions {
	l, ok := s.losses[room]
	if !ok {
		return 0
	}
	if info, err := s.d.env.Host.Lookup(ctx, room); err != nil || !info.Created.Equal(l.room) {
		delete(s.losses, room)
		return 0
	}
	return l.can
}

// note sets a session's attrSession. An empty value removes it.
func (t *seat) note(ctx context.Context, m *media, what string) error {
	return t.session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrSession + m.id: what}})
}

// seatRenderers has the events that a seat acts on; watchRenderers has those of a subscription.
var seatRenderers = dialects.NewRenderers(
	dialects.On(func(t *seat, ctx context.Context, e bridge.Said) error { return t.s.numbered(ctx, e) }),
	dialects.On(func(t *seat, ctx context.Context, e bridge.Unpublished) error { return t.unpublished(ctx, e.Pub) }),
	dialects.On(func(t *seat, ctx context.Context, e bridge.PublicationChanged) error {
		return t.republished(ctx, e.Pub)
	}),
	dialects.On(func(t *seat, ctx context.Context, e bridge.Entered) error { return t.entered(ctx, e.At) }),
	dialects.On((*seat).admitted),
	dialects.On((*seat).knocked),
	dialects.On((*seat).changed),
	dialects.On((*seat).kicked),
	dialects.On((*seat).ended),
	dialects.On((*seat).restarting),
	dialects.On((*seat).peerChanged),
	dialects.On((*seat).peerNegotiate),
)

// event implements seatHandler.
func (t *seat) event(ctx context.Context, e bridge.Event) error {
	return seatRenderers.Render(ctx, t, e)
}

func (t *seat) admitted(ctx context.Context, _ bridge.Admitted) error {
	if err := t.session.Do(ctx, bridge.Enter{}); err != nil {
		return t.end(ctx, userStop, err)
	}
	return nil
}

func (t *seat) changed(ctx context.Context, e bridge.Changed) error {
	if e.P.ID != t.session.At.Self.ID {
		return nil
	}
	if t.self = e.P; !e.P.Can.Has(bridge.Subscribing) {
		return t.stopListening(ctx)
	}
	delete(t.s.losses, t.room)
	return nil
}

func (t *seat) kicked(ctx context.Context, _ bridge.Kicked) error {
	delete(t.s.losses, t.room) // a later join starts afresh
	t.s.bar(t.session.At.Room)
	return t.end(ctx, userStop, refuse(unauthorized))
}

func (t *seat) ended(ctx context.Context, _ bridge.Ended) error {
	return t.end(ctx, confDestroyed, refuse(confNotFound))
}

// knocked ends the sessions of a client that is sent back to the waiting room.
func (t *seat) knocked(ctx context.Context, e bridge.Knocked) error {
	if e.P.ID != t.session.At.Self.ID || e.Gone {
		return nil
	}
	t.waiting = true
	t.s.bar(t.session.At.Room)
	return t.end(ctx, userStop, nil)
}

// lost implements seatHandler.
func (t *seat) lost(ctx context.Context, err error) error { return t.end(ctx, sessionFailed, err) }

func (t *seat) peerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if m := t.of(e.Peer); m != nil {
		return m.changed(ctx, e.State)
	}
	return nil
}

func (t *seat) peerNegotiate(_ context.Context, e bridge.PeerNegotiate) error {
	if m := t.of(e.Peer); m != nil {
		m.unfit = true
	}
	return nil
}

func (t *seat) of(id bridge.PeerID) *media {
	i := slices.IndexFunc(t.all, func(m *media) bool { return m.peer != nil && m.peer.ID() == id })
	if i < 0 {
		return nil
	}
	return t.all[i]
}

// each calls f for the sessions that match. f may end them.
func (t *seat) each(match func(*media) bool, f func(*media) error) error {
	for _, m := range slices.Clone(t.all) {
		if match(m) {
			if err := f(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// republished ends the listeners of a stream that has gained a track, so that the client listens
// again to all of it.
func (t *seat) republished(ctx context.Context, pub bridge.Publication) error {
	has := kindsOf(pub)
	return t.each(func(m *media) bool { return m.kind == listen && m.pub == pub.ID && m.heard.and(has) != has }, func(m *media) error {
		return m.end(ctx, publisherStopped)
	})
}

// unpublished ends the sessions that listen to a stream and, if a moderator has ended it, the one
// that published it.
func (t *seat) unpublished(ctx context.Context, pub bridge.Publication) error {
	return t.each(func(m *media) bool { return m.pub == pub.ID }, func(m *media) error {
		if m.kind == listen {
			return m.end(ctx, publisherStopped)
		}
		m.published = false
		return m.end(ctx, userStop)
	})
}

// stopListening ends the sessions that listen: it is not allowed any more.
func (t *seat) stopListening(ctx context.Context) error {
	t.lose()
	return t.each(func(m *media) bool { return m.kind == listen }, func(m *media) error { return m.end(ctx, userStop) })
}

// entered goes on with the sessions that have waited.
func (t *seat) entered(ctx context.Context, at bridge.Snapshot) error {
	t.waiting, t.conf, t.self = false, confOf(at.Room), at.Self
	return t.each(func(m *media) bool { return m.begin != nil }, func(m *media) error {
		begin := m.begin
		m.begin = nil
		return begin(ctx)
	})
}

// end ends all sessions of the seat: running ones with code, and those in the waiting room with
// err.
func (t *seat) end(ctx context.Context, code int, err error) error {
	t.reads = false
	defer t.vacate(ctx)
	return t.each(func(*media) bool { return true }, func(m *media) error {
		if m.waits != nil {
			if err == nil {
				err = refuse(unauthorized)
			}
			m.discard(ctx)
			return m.waits.answer(ctx, nil, err)
		}
		return m.end(ctx, code)
	})
}
