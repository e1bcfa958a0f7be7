package bridgetest

import (
	"context"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/testkit"
)

// AllFeatures are those of a scripted member, which has no connection that confirms chat.
const AllFeatures = ^(bridge.ConfirmsChat | bridge.AppendsChat | bridge.ChatOnChannel | bridge.LeavesToReconnect | bridge.ObeysMute | bridge.PrivateCalls |
	bridge.NoObjection | bridge.ObjectsInChat)

// eventTimeout is how long a test waits for an expected event. In a synctest bubble it expires as soon as all
// goroutines are blocked.
const eventTimeout = 10 * time.Second

// Room is a bridge.Local with a fake Media and one room, for tests of dialects. Its scripted members are the other
// participants that the tested client meets.
type Room struct {
	*bridge.Local
	Media *Media
	ID    bridge.RoomID

	t    testing.TB
	spec bridge.Spec
}

// NewRoom creates a room from a spec; the default id is "room". It is closed when the test ends.
func NewRoom(t testing.TB, s bridge.Spec) *Room {
	t.Helper()
	media := &Media{}
	l := bridge.NewLocal(bridge.LocalConfig{Media: media})
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
		defer cancel()
		if err := l.Close(ctx); err != nil {
			t.Errorf("close the rooms: %v", err)
		}
	})
	if s.ID == "" {
		s.ID = "room"
	}
	if err := l.Create(context.Background(), s); err != nil {
		t.Fatalf("create the room: %v", err)
	}
	return &Room{Local: l, Media: media, ID: s.ID, t: t, spec: s}
}

// Member is a scripted participant.
type Member struct {
	*bridge.Session
	View *View // the room according to the events received so far

	room *Room
	next []bridge.Event // drained, but not yet returned to the test
	lost error
}

// Enter joins a participant with the given role and all Features.
func (r *Room) Enter(name string, role bridge.Role) *Member {
	r.t.Helper()
	m := r.Join(bridge.JoinRequest{
		Name: name, Dialect: "test", Shows: AllFeatures,
		Secret: r.secret(role),
		Grant:  bridge.Grant{Role: role},
	})
	if m.At.Self.Role != role && !m.At.Waiting {
		boss := r.Service()
		boss.Does(bridge.SetRole{Target: m.At.Self.ID, Role: role})
		boss.Leaves()
		ExpectEvent(m, func(c bridge.Changed) bool { return c.P.ID == m.At.Self.ID })
	}
	return m
}

// secret returns the secret that the room's initial spec requires for a role.
func (r *Room) secret(role bridge.Role) bridge.Secret {
	if s := r.spec.Secrets[role]; s != "" || role == bridge.Listener {
		return s
	}
	return r.spec.Secrets[bridge.Speaker]
}

// Service joins a hidden service with all permissions.
func (r *Room) Service() *Member {
	r.t.Helper()
	return r.Join(bridge.JoinRequest{Name: "service", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}, Shows: AllFeatures})
}

// Join joins a member, to this room unless the request names another.
func (r *Room) Join(req bridge.JoinRequest) *Member {
	r.t.Helper()
	if req.Room == "" {
		req.Room = r.ID
	}
	s, err := r.Local.Join(context.Background(), req)
	if err != nil {
		r.t.Fatalf("%s joins %s: %v", req.Name, req.Room, err)
	}
	return &Member{Session: s, View: NewView(s.At), room: r}
}

// Try sends a command and returns its error.
func (m *Member) Try(c bridge.Command) error {
	return m.Do(context.Background(), c)
}

// Does sends commands and fails the test if one is refused.
func (m *Member) Does(commands ...bridge.Command) {
	m.room.t.Helper()
	for _, c := range commands {
		if err := m.Try(c); err != nil {
			m.room.t.Fatalf("%s: %T%+v: %v", m.At.Self.Name, c, c, err)
		}
	}
}

// Shares publishes a stream with both tracks live and returns its id.
func (m *Member) Shares(src bridge.Source) bridge.PublicationID {
	m.room.t.Helper()
	id := bridge.NewPublicationID()
	m.Does(bridge.Publish{Publication: bridge.Publication{
		ID: id, Source: src, Audio: bridge.Live, Video: bridge.Live,
	}})
	return id
}

// Says sends a chat message to the room.
func (m *Member) Says(text string) {
	m.room.t.Helper()
	m.Does(bridge.Say{ID: bridge.NewMessageID(), Text: text})
}

// Leaves leaves the room.
func (m *Member) Leaves() {
	m.room.t.Helper()
	if err := m.Leave(context.Background(), bridge.ByWish); err != nil {
		m.room.t.Fatalf("%s leaves: %v", m.At.Self.Name, err)
	}
}

// Unread drains and returns the events that the test has not seen yet.
func (m *Member) Unread() []bridge.Event {
	m.room.t.Helper()
	m.drain()
	events := m.next
	m.next = nil
	return events
}

// Lost returns the error with which the membership ended, or nil while it lasts.
func (m *Member) Lost() error {
	// A room may remove members after it has responded. That is finished when it serves the next request.
	_, _ = m.room.Lookup(context.Background(), m.room.ID)
	m.drain()
	return m.lost
}

func (m *Member) drain() {
	m.room.t.Helper()
	if m.lost != nil {
		return
	}
	events, err := m.Drain(context.Background())
	for _, e := range events {
		if err := m.View.Apply(e); err != nil {
			m.room.t.Errorf("%s received the invalid event %T%+v: %v", m.At.Self.Name, e, e, err)
		}
	}
	m.next, m.lost = append(m.next, events...), err
}

// ExpectEvent waits until a member receives a matching event of type E, and returns it. Earlier events are
// skipped. A nil match accepts the first one.
func ExpectEvent[E bridge.Event](m *Member, match func(E) bool) E {
	m.room.t.Helper()
	deadline := time.NewTimer(eventTimeout)
	defer deadline.Stop()
	for {
		m.drain()
		for i, e := range m.next {
			if e, ok := e.(E); ok && (match == nil || match(e)) {
				m.next = m.next[i+1:]
				return e
			}
		}
		var e E
		if m.lost != nil {
			m.room.t.Fatalf("%s did not receive %T; its session ended: %v", m.At.Self.Name, e, m.lost)
		}
		select {
		case <-m.Ready():
		case <-deadline.C:
			m.room.t.Fatalf("%s did not receive %T; it received: %+v", m.At.Self.Name, e, m.next)
		}
	}
}
