package guards

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/dialects"
	"dragoman/dialects/all"
	"dragoman/dialects/livekit"
	"dragoman/dialects/whip"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/transcript/replay"
)

// node serves all dialects in memory, with a fake media engine that records calls and forwards nothing.
type node struct {
	t        *testing.T
	rooms    *bridge.Local
	media    *bridgetest.Media
	db       *store.DB
	world    *replay.Local
	recorder *dialecttest.Recorder
	whip     *whip.Service
	n        int             // number of fixtures created
	known    map[string]bool // accounts that have logged in
	refusals refusalCounter
}

// refusalCounter counts the log lines about refused joins.
type refusalCounter struct{ atomic.Int64 }

func (c *refusalCounter) Write(line []byte) (int, error) {
	c.Add(int64(bytes.Count(line, []byte("join refused"))))
	return len(line), nil
}

// gate admits every user except eve, with an account of that name.
type gate struct{}

func (gate) Admit(_ context.Context, c bridge.Credentials) (bridge.Principal, error) {
	switch c.User {
	case "":
		return bridge.Principal{}, nil
	case "eve":
		return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "unknown user")
	}
	return grantFor(c.User), nil
}

func (gate) Failed(bridge.Credentials) {}

// grantFor returns the grant of an account.
func grantFor(name string) bridge.Principal {
	return bridge.Principal{User: bridge.UserID("test:" + name), Name: name, Profile: &bridge.Profile{
		Mail: name + "@example.org", MailVerified: name != "Mallory", First: name, Last: "Lee", Groups: []string{"/staff"},
	}}
}

// issuer accepts an account name as its token.
type issuer struct{}

func (issuer) Issuer() (name, url string) { return "test", "https://login.example.org" }

func (issuer) ByIDToken(_ context.Context, token bridge.Secret) (bridge.Principal, error) {
	if token == "" || token == "eve" {
		return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "invalid token")
	}
	return grantFor(string(token)), nil
}

func (i issuer) ByAccessToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	return i.ByIDToken(ctx, token)
}

// ids returns the node's ID generator.
func ids() dialects.IDs { return dialects.NewIDs([]byte("a key of this test, and no other")) }

// newNode starts a node with an empty store. edits change the environment of each dialect.
func newNode(t *testing.T, edits ...func(*dialects.Env)) *node {
	n := &node{t: t, media: &bridgetest.Media{Connects: true}, known: map[string]bool{}}
	var err error
	n.db, err = store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: "a key of this test, and no other"})
	if err != nil {
		t.Fatal(err)
	}
	n.rooms = bridge.NewLocal(bridge.LocalConfig{Media: n.media, Invite: persist.CheckInvite(n.db.Invites().Get)})
	n.recorder = &dialecttest.Recorder{Host: n.rooms}
	n.whip = whip.New(whip.Options{
		Env:  dialects.Env{Host: n.rooms, Gate: gate{}, Dev: true, IDs: ids(), Log: slog.New(slog.DiscardHandler)},
		Keys: n.db.StreamKeys(), MaxSessions: 1000, MaxKeys: 1000,
	})
	var routes []dialects.Route
	for _, e := range all.List() {
		d := e.New()
		configure := func(any) error { return nil }
		if l := dialectTables[d.Name()]; l != nil && l.configure != nil {
			configure = func(into any) error { l.configure(into); return nil }
		}
		env := dialects.Env{
			Host: n.rooms, Gate: gate{}, Dev: true, Store: n.db, Login: issuer{},
			IDs: ids(), Log: slog.New(slog.NewTextHandler(&n.refusals, nil)),
			Counts: new(dialects.Counts), Config: configure, Recorder: n.recorder, WHIP: n.whip, MountCompanions: livekit.MountCompanions,
		}
		for _, edit := range edits {
			edit(&env)
		}
		routes = append(routes, dialects.Route{Dialect: d, Env: env})
	}
	router, err := dialects.NewRouter(routes, n.lobbyHandler())
	if err != nil {
		t.Fatal(err)
	}
	router.WrapFallback(n.whip.Handler)
	n.world = replay.Handler(router)
	return n
}

func (n *node) close() {
	n.whip.Close()
	for _, err := range []error{n.world.Close(), n.rooms.Close(context.Background())} {
		if err != nil {
			n.t.Error(err)
		}
	}
	waitIdle()
	if err := n.db.Close(); err != nil {
		n.t.Error(err)
	}
}

// fixture is a room with a witness, Winnie, whom forbidden actions must not affect.
type fixture struct {
	node       *node
	table      *dialectTable
	room       bridge.RoomID
	spec       bridge.Spec
	host       *member // hidden participant that applies the rules
	winnie     *member // the witness, of another dialect, with camera and screen
	knut       *member // a participant in the waiting room; may be nil
	camera     bridge.PublicationID
	actor      *person
	peer       *person              // a second client of the actor's dialect; may be nil
	pietsID    bridge.ParticipantID // the peer's ID; zero if it has not joined
	before     bridge.Info
	restricted bool // Winnie's camera has an audience, so a paused subscription does not count
}

// Marker strings: information that only participants may learn, and text that the actor sends.
const (
	renamed     = "Winnie-once-more" // Winnie's name once the rule is applied
	historyText = "yesterdays-secret"
	liveText    = "todays-secret"
	actorText   = "hello-from-outside"
	about       = "https://example.org/" + actorText
)

// newFixture creates a room and its participants.
func (n *node) newFixture(l *dialectTable, change func(*bridge.Spec)) *fixture {
	n.n++
	s := &fixture{node: n, table: l, room: bridge.RoomID(fmt.Sprintf("den-%d", n.n))}
	s.spec = bridge.Spec{
		ID:       s.room,
		Secrets:  map[bridge.Role]bridge.Secret{bridge.Moderator: "the moderators' own"},
		Settings: bridge.Settings{Title: "Den " + fmt.Sprint(n.n), KeepChat: 10},
	}
	if change != nil {
		change(&s.spec)
		s.room = s.spec.ID
	}
	if s.spec.Secrets == nil {
		s.spec.Secrets = map[bridge.Role]bridge.Secret{}
	}
	if err := n.rooms.Create(context.Background(), s.spec); err != nil {
		n.t.Fatal(err)
	}
	s.host = s.join(bridge.JoinRequest{Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
	s.winnie = s.joinAndEnter(bridge.JoinRequest{
		Name: "Winnie", User: "test:winnie", Attrs: map[string]string{bridge.AttrGroups: "/staff\n/board"}, Secret: s.spec.Secrets[bridge.Speaker],
		Shows: bridge.ShowsMute | bridge.ShowsHands | bridge.ShowsTalking | bridge.ShowsTyping | bridge.ShowsPrivateChat,
		Grant: bridge.Grant{Kind: bridge.GrantInvitation},
	})
	s.camera = s.winnie.publish(bridge.Camera)
	s.winnie.publish(bridge.Screen)
	s.winnie.do(bridge.Say{ID: bridge.NewMessageID(), Text: historyText})
	s.actor = newPerson(s, "Ann")
	return s
}

func (s *fixture) close() {
	for _, p := range []*person{s.actor, s.peer} {
		if p != nil {
			p.hangUp()
		}
	}
	for _, m := range []*member{s.winnie, s.knut, s.host} {
		if m != nil {
			_ = m.s.Leave(context.Background(), bridge.ByWish) // some were kicked
		}
	}
	waitIdle()
}

// must sends a command as the host and fails the test on error.
func (s *fixture) must(c bridge.Command) {
	s.node.t.Helper()
	if err := s.host.do(c); err != nil {
		s.node.t.Errorf("%s: the host's command %T failed: %v", s.room, c, err)
	}
	waitIdle()
}

// snapshot returns the room as a participant who joins now would see it.
func (s *fixture) snapshot() bridge.Snapshot {
	x, err := s.node.rooms.Join(context.Background(), bridge.JoinRequest{Room: s.room, Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}, Dialect: "other"})
	if err != nil {
		return bridge.Snapshot{}
	}
	defer func() { _ = x.Leave(context.Background(), bridge.ByWish) }() // a hidden participant causes no events
	return x.At
}

// findByName returns the participant with a name, in the room or waiting.
func (s *fixture) findByName(name string) (bridge.Participant, bool) {
	at := s.snapshot()
	for _, p := range append(at.Participants, at.Knocking...) {
		if strings.EqualFold(strings.TrimSuffix(p.Name, fmt.Sprintf(" (%d)", p.Players)), name) {
			return p, true
		}
	}
	return bridge.Participant{}, false
}

// others returns the participants except Winnie and the peer.
func (s *fixture) others() (all []bridge.Participant) {
	for _, p := range s.snapshot().Participants {
		if p.ID != s.winnie.id() && (s.peer == nil || p.Name != s.peer.name) {
			all = append(all, p)
		}
	}
	return all
}

// live reports whether a participant other than Winnie and the peer publishes a track that the engine forwards.
func (s *fixture) live(src bridge.Source, t bridge.Track) bool {
	for _, p := range s.snapshot().Publications {
		for _, o := range s.others() {
			if p.Owner == o.ID && p.Source == src && p.State(t) == bridge.Live && s.node.media.Open(p.ID, t) {
				return true
			}
		}
	}
	return false
}

// startMedia simulates the first packets on all peer connections that receive media.
func (s *fixture) startMedia() {
	for _, p := range s.node.media.Peers() {
		if p.Config.Room != s.room || p.Closed() {
			continue
		}
		for _, pub := range p.Receives() {
			p.Fire(bridge.PeerTrack{Pub: pub, Track: bridge.Audio, Live: true})
			p.Fire(bridge.PeerTrack{Pub: pub, Track: bridge.Video, Live: true})
		}
	}
	waitIdle()
}

// member is a participant that uses the room model directly, without a dialect.
type member struct {
	fixture *fixture
	s       *bridge.Session
	mu      sync.Mutex
	seen    []bridge.Event
}

func (s *fixture) join(req bridge.JoinRequest) *member {
	req.Room, req.Dialect = s.room, "other"
	x, err := s.node.rooms.Join(context.Background(), req)
	if err != nil {
		s.node.t.Fatalf("%s: %s joins: %v", s.room, req.Name, err)
	}
	return &member{fixture: s, s: x}
}

// joinAndEnter joins a member and admits it if there is a waiting room.
func (s *fixture) joinAndEnter(req bridge.JoinRequest) *member {
	m := s.join(req)
	if m.s.At.Waiting {
		s.must(bridge.Admit{Target: m.id(), OK: true})
		if err := m.do(bridge.Enter{}); err != nil {
			s.node.t.Errorf("%s: %s enters: %v", s.room, req.Name, err)
		}
	}
	return m
}

func (m *member) id() bridge.ParticipantID { return m.s.At.Self.ID }

func (m *member) do(c bridge.Command) error { return m.s.Do(context.Background(), c) }

func (m *member) publish(src bridge.Source) bridge.PublicationID {
	id := bridge.NewPublicationID()
	err := m.do(bridge.Publish{Publication: bridge.Publication{ID: id, Source: src, Audio: bridge.Live, Video: bridge.Live}})
	if err != nil {
		m.fixture.node.t.Errorf("%s: Winnie publishes: %v", m.fixture.room, err)
	}
	return id
}

// events returns all events that the member has received.
func (m *member) events() []bridge.Event {
	m.mu.Lock()
	defer m.mu.Unlock()
	news, _ := m.s.Drain(context.Background())
	m.seen = append(m.seen, news...)
	return m.seen
}

// gotEvent reports whether the member has received a matching event of type E.
func gotEvent[E bridge.Event](m *member, match func(E) bool) bool {
	for _, e := range m.events() {
		if x, ok := e.(E); ok && (match == nil || match(x)) {
			return true
		}
	}
	return false
}

// clearEvents discards the events that the member has received.
func (m *member) clearEvents() {
	m.events()
	m.seen = nil
}
