package guards

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/dialects"
	"dragoman/dialects/all"
	"dragoman/e2e/transcript"
)

// node serves all dialects in memory, with a media engine that hears of everything and
// forwards nothing.
type node struct {
	t     *testing.T
	rooms *bridge.Local
	media *bridgetest.Media
	db    *store.DB
	world *transcript.Local
	n     int             // scenes
	known map[string]bool // accounts that have logged in
}

// gate lets everybody in who is not called eve, under an account of that name.
type gate struct{}

func (gate) Admit(_ context.Context, c bridge.Credentials) (bridge.Grant, error) {
	switch c.User {
	case "":
		return bridge.Grant{}, nil
	case "eve":
		return bridge.Grant{}, bridge.Errorf(bridge.Unauthenticated, "nobody knows you")
	}
	return voucher(c.User), nil
}

func (gate) Failed(bridge.Credentials) {}

// voucher is what is known of an account.
func voucher(name string) bridge.Grant {
	return bridge.Grant{User: bridge.UserID("test:" + name), Name: name, Profile: &bridge.Profile{
		Mail: name + "@example.org", MailVerified: name != "Mallory", First: name, Last: "Lee", Groups: []string{"/staff"},
	}}
}

// issuer believes tokens that are the name of an account.
type issuer struct{}

func (issuer) Issuer() (name, url string) { return "test", "https://login.example.org" }

func (issuer) ByIDToken(_ context.Context, token bridge.Secret) (bridge.Grant, error) {
	if token == "" || token == "eve" {
		return bridge.Grant{}, bridge.Errorf(bridge.Unauthenticated, "the token does not hold")
	}
	return voucher(string(token)), nil
}

func (i issuer) ByAccessToken(ctx context.Context, token bridge.Secret) (bridge.Grant, error) {
	return i.ByIDToken(ctx, token)
}

// ids has the key of the node.
func ids() dialects.IDs { return dialects.NewIDs([]byte("a key of this test, and no other")) }

func openStore(path string) (*store.DB, error) {
	return store.Open(context.Background(), store.Config{URL: "sqlite:" + path, Key: "a key of this test, and no other"})
}

// emptyStore is the file of a store in which nothing is: to make one takes longer than to
// copy it.
var emptyStore = sync.OnceValues(func() ([]byte, error) {
	dir, err := os.MkdirTemp("", "guards")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "store.db")
	db, err := openStore(path)
	if err == nil {
		err = db.Close()
	}
	if err != nil {
		return nil, err
	}
	return os.ReadFile(path)
})

// memoryDir returns a directory that is in memory, if there is such a place: a store waits
// for its disk at each commit, which is most of what these tests would take.
func memoryDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "guards")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// newNode starts a node on a store that is empty.
func newNode(t *testing.T, empty []byte) *node {
	n := &node{t: t, media: &bridgetest.Media{Connects: true}, known: map[string]bool{}}
	path := filepath.Join(memoryDir(t), "store.db")
	err := os.WriteFile(path, empty, 0o600)
	if err == nil {
		n.db, err = openStore(path)
	}
	if err != nil {
		t.Fatal(err)
	}
	n.rooms = bridge.NewLocal(bridge.LocalConfig{Media: n.media, Invite: persist.CheckInvite(n.db.Invites().Get)})
	var routes []dialects.Route
	for _, e := range all.List() {
		d := e.New()
		configure := func(any) error { return nil }
		if l := tongues[d.Name()]; l != nil && l.configure != nil {
			configure = func(into any) error { l.configure(into); return nil }
		}
		routes = append(routes, dialects.Route{Dialect: d, Env: dialects.Env{
			Host: n.rooms, Gate: gate{}, Dev: true, Store: n.db, Login: issuer{},
			IDs: ids(), Log: slog.New(slog.DiscardHandler),
			Counts: new(dialects.Counts), Config: configure,
		}})
	}
	router, err := dialects.NewRouter(routes, nil)
	if err != nil {
		t.Fatal(err)
	}
	n.world = transcript.Handler(router)
	return n
}

func (n *node) close() {
	for _, err := range []error{n.world.Close(), n.rooms.Close(context.Background())} {
		if err != nil {
			n.t.Error(err)
		}
	}
	calm()
	if err := n.db.Close(); err != nil {
		n.t.Error(err)
	}
}

// scene is a room with somebody in it who is to be left alone.
type scene struct {
	node       *node
	tongue     *tongue
	room       bridge.RoomID
	spec       bridge.Spec
	host       *member // hidden; imposes the rules
	winnie     *member // the witness, of another dialect, with camera and screen
	knut       *member // waits to be let in; nil: nobody does
	camera     bridge.PublicationID
	actor      *person
	peer       *person              // of the actor's dialect; nil: nobody
	pietsID    bridge.ParticipantID // of the peer; zero: it has not come in
	before     bridge.Info
	restricted bool // Winnie's camera has an audience, so a paused subscription does not count
}

// What is only known to those who are in the room, and what the actor says there.
const (
	renamed = "Winnie-once-more" // what Winnie is called when the rule holds
	past    = "yesterdays-secret"
	now     = "todays-secret"
	psst    = "hello-from-outside"
	about   = "https://example.org/" + psst
)

// newScene makes a room and what is in it.
func (n *node) newScene(l *tongue, change func(*bridge.Spec)) *scene {
	n.n++
	s := &scene{node: n, tongue: l, room: bridge.RoomID(fmt.Sprintf("den-%d", n.n))}
	s.spec = bridge.Spec{
		ID: s.room, Title: "Den " + fmt.Sprint(n.n), KeepChat: 10,
		Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "the moderators' own"},
	}
	if change != nil {
		change(&s.spec)
	}
	if s.spec.Secrets == nil {
		s.spec.Secrets = map[bridge.Role]bridge.Secret{}
	}
	if err := n.rooms.Create(context.Background(), s.spec); err != nil {
		n.t.Fatal(err)
	}
	s.host = s.join(bridge.JoinRequest{Kind: bridge.Service, AtMost: bridge.Moderator})
	s.winnie = s.arrive(bridge.JoinRequest{
		Name: "Winnie", User: "test:winnie", Invited: true, Attrs: map[string]string{bridge.AttrGroups: "/staff\n/board"}, Secret: s.spec.Secrets[bridge.Speaker],
		Shows: bridge.ShowsMute | bridge.ShowsHands | bridge.ShowsTalking | bridge.ShowsTyping | bridge.ShowsPrivateChat,
	})
	s.camera = s.winnie.publish(bridge.Camera)
	s.winnie.publish(bridge.Screen)
	s.winnie.do(bridge.Say{ID: bridge.NewMessageID(), Text: past})
	s.actor = newPerson(s, "Ann")
	return s
}

func (s *scene) close() {
	for _, p := range []*person{s.actor, s.peer} {
		if p != nil {
			p.hangUp()
		}
	}
	for _, m := range []*member{s.winnie, s.knut, s.host} {
		if m != nil {
			_ = m.s.Leave(context.Background(), bridge.ByWish) // some were thrown out
		}
	}
	calm()
}

// must has the host do something.
func (s *scene) must(c bridge.Command) {
	s.node.t.Helper()
	if err := s.host.do(c); err != nil {
		s.node.t.Errorf("%s: the host does %T: %v", s.room, c, err)
	}
	calm()
}

// look is the room as somebody sees it who comes now.
func (s *scene) look() bridge.Snapshot {
	x, err := s.node.rooms.Join(context.Background(), bridge.JoinRequest{Room: s.room, Kind: bridge.Service, AtMost: bridge.Moderator, Dialect: "other"})
	if err != nil {
		return bridge.Snapshot{}
	}
	defer func() { _ = x.Leave(context.Background(), bridge.ByWish) }() // hidden: nobody notices
	return x.At
}

// called returns who is in the room, or waits, under a name.
func (s *scene) called(name string) (bridge.Participant, bool) {
	at := s.look()
	for _, p := range append(at.Participants, at.Knocking...) {
		if strings.EqualFold(p.Name, name) {
			return p, true
		}
	}
	return bridge.Participant{}, false
}

// others returns who is inside besides Winnie and the peer.
func (s *scene) others() (all []bridge.Participant) {
	for _, p := range s.look().Participants {
		if p.ID != s.winnie.id() && (s.peer == nil || p.Name != s.peer.name) {
			all = append(all, p)
		}
	}
	return all
}

// streams returns what those besides Winnie and the peer publish and everybody gets.
func (s *scene) live(src bridge.Source, t bridge.Track) bool {
	for _, p := range s.look().Publications {
		for _, o := range s.others() {
			if p.Owner == o.ID && p.Source == src && p.State(t) == bridge.Live && s.node.media.Open(p.ID, t) {
				return true
			}
		}
	}
	return false
}

// packets lets media come on all connections that are to bring some.
func (s *scene) packets() {
	for _, p := range s.node.media.Peers() {
		if p.Config.Room != s.room || p.Closed() {
			continue
		}
		for _, pub := range p.Receives() {
			p.Fire(bridge.PeerTrack{Pub: pub, Track: bridge.Audio, Live: true})
			p.Fire(bridge.PeerTrack{Pub: pub, Track: bridge.Video, Live: true})
		}
	}
	calm()
}

// member is somebody in the room itself, of a dialect that there is not.
type member struct {
	scene *scene
	s     *bridge.Session
	mu    sync.Mutex
	seen  []bridge.Event
}

func (s *scene) join(req bridge.JoinRequest) *member {
	req.Room, req.Dialect = s.room, "other"
	x, err := s.node.rooms.Join(context.Background(), req)
	if err != nil {
		s.node.t.Fatalf("%s: %s joins: %v", s.room, req.Name, err)
	}
	return &member{scene: s, s: x}
}

// arrive has somebody join and go in, also where there is a waiting room.
func (s *scene) arrive(req bridge.JoinRequest) *member {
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
		m.scene.node.t.Errorf("%s: Winnie publishes: %v", m.scene.room, err)
	}
	return id
}

// events returns all that the member was told.
func (m *member) events() []bridge.Event {
	m.mu.Lock()
	defer m.mu.Unlock()
	news, _ := m.s.Drain(context.Background())
	m.seen = append(m.seen, news...)
	return m.seen
}

// told reports whether the member was told something of a kind.
func told[E bridge.Event](m *member, match func(E) bool) bool {
	for _, e := range m.events() {
		if x, ok := e.(E); ok && (match == nil || match(x)) {
			return true
		}
	}
	return false
}

// forget has the member remember nothing of what it was told.
func (m *member) forget() {
	m.events()
	m.seen = nil
}
