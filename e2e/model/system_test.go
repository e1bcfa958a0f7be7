package model

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"pgregory.net/rapid"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/cluster/clustertest"
)

const (
	nodes = 3
	room  = bridge.RoomID("weekly")
	// shortLife is the lifetime of a credential that expires during a run.
	shortLife = 30 * time.Second
	// failoverTime covers the detection of a dead node and the grace period of its participants.
	failoverTime = 15 * time.Second
)

// system is a cluster with one room, a moderator and a recorder. Its clients join as a dialect does.
type system struct {
	t       *rapid.T
	ctx     context.Context
	db      *store.DB
	cluster *clustertest.Cluster
	nodes   []*node
	link    *storeLink // of the node that starts next
	issued  map[*credential]issued

	moderator, recorder *client
	clients             map[string]*client
}

type node struct {
	*clustertest.Node
	store       *storeLink
	rooms       *access.Host
	revocations *gate.Revocations
	stop        context.CancelFunc
}

// issued is the form in which a client presents a credential: as a password, or verified by its dialect.
type issued struct {
	code    bridge.UUID
	secret  bridge.Secret
	grant   bridge.Grant
	expires time.Time
}

type client struct {
	*bridge.Session
	node *node
	view *bridgetest.View
	pub  bridge.PublicationID
}

func newClient(s *bridge.Session, n *node) *client {
	return &client{Session: s, node: n, view: bridgetest.NewView(s.At)}
}

func startSystem(t *rapid.T, url string) *system {
	s := &system{t: t, ctx: context.Background(), issued: map[*credential]issued{}}
	var err error
	s.db, err = store.Open(s.ctx, store.Config{URL: url, Key: "a key of 32 bytes for tests only"})
	s.must(err)
	s.startNodes()
	return s
}

func (s *system) must(err error) {
	if s.t.Helper(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *system) startNodes() {
	s.cluster, _ = clustertest.NewCluster(0, slog.New(slog.DiscardHandler), func() bridge.LocalConfig {
		return bridge.LocalConfig{Checkpoints: s.link, Invite: access.CheckInvite(s.db)}
	})
	s.nodes, s.clients, s.recorder = nil, map[string]*client{}, nil
	for range nodes {
		s.nodes = append(s.nodes, s.addNode())
	}
}

func (s *system) addNode() *node {
	link := &storeLink{Checkpoints: s.db.Checkpoints(), TicketStore: s.db.Tickets()}
	s.link = link
	added, err := s.cluster.Add()
	s.must(err)
	ctx, stop := context.WithCancel(s.ctx)
	n := &node{Node: added, stop: stop, store: link, revocations: gate.NewRevocations(func() gate.TicketStore { return link }, s.cluster.Log)}
	n.rooms = access.New(access.Config{Rooms: added, Local: added.Local, Store: s.db, Revocations: n.revocations})
	go n.revocations.Run(ctx)
	s.must(s.cluster.Settle(time.Minute))
	return n
}

func (s *system) stopNodes() {
	for _, n := range s.nodes {
		n.stop()
		n.Machine.Kill() // all at once, so that no node takes the room over
	}
	for _, n := range s.nodes {
		s.cluster.Kill(n.Node)
	}
	s.must(s.cluster.Close())
}

func (s *system) close() {
	s.stopNodes()
	s.must(s.db.Close())
}

func (s *system) restart() {
	s.stopNodes()
	s.startNodes()
	s.joinModerator(s.nodes[0])
}

func (s *system) replaceNode(i int) {
	n := s.nodes[i]
	s.t.Log("the node runs", n.Local.Rooms())
	n.stop()
	s.cluster.Kill(n.Node)
	maps.DeleteFunc(s.clients, func(_ string, c *client) bool { return c.node == n })
	time.Sleep(failoverTime) // virtual time
	s.nodes[i] = s.addNode()
}

// createRoom closes the room, if there is one, and creates another with its name.
func (s *system) createRoom(creator string, waitingRoom bool) {
	n := s.nodes[0]
	if s.moderator != nil {
		s.must(bridge.RunCommands(s.ctx, n, room, "test", bridge.CloseRoom{}))
		s.settle()
		s.record(false)
	}
	spec := bridge.Spec{ID: room, Settings: bridge.Settings{Default: bridge.Speaker, WaitingRoom: waitingRoom}}
	var host bridge.Host = n.rooms
	switch creator {
	case operator:
		host, spec.Secrets = n, bridge.WithRoomPassword(nil, password)
	case application:
		spec.Invited = true
	case user:
		spec.Users, spec.Creator.User = true, "test:creator"
	}
	s.must(host.Create(s.ctx, spec))
	s.joinModerator(s.nodes[0])
}

func (s *system) joinModerator(n *node) {
	grant := bridge.Grant{ID: "moderator", Kind: bridge.GrantLink, Role: bridge.Moderator}
	session, err := n.rooms.Join(s.ctx, bridge.JoinRequest{Room: room, User: bridge.UserID("test:moderator at " + n.ID()), Grant: grant})
	s.must(err)
	s.moderator = newClient(session, n)
}

func (s *system) issue(c *credential, short bool) {
	rooms, expires := s.nodes[1].rooms, time.Now().Add(24*time.Hour)
	if short {
		expires = time.Now().Add(shortLife)
	}
	info, err := rooms.Lookup(s.ctx, room)
	s.must(err)
	var is issued
	switch c.kind {
	case link, moderatorLink:
		is.secret, err = rooms.IssueLink(s.ctx, room, c.kind == moderatorLink, expires)
		is.expires = expires
	case code:
		is.code, err = rooms.IssueCode(s.ctx, room, expires)
		is.secret, is.expires = bridge.Secret(is.code.String()), expires
	case streamKey:
		k := persist.StreamKey{ID: bridge.NewUUID(), Room: room, Created: time.Now()}
		k.Bind(info)
		is.grant = k.Grant()
	case pin:
		is.grant = bridge.Grant{ID: bridge.GrantID(bridge.NewUUID().String()), Kind: bridge.GrantPIN, Realm: info.Realm, Issued: time.Now()}
	case token:
		is.grant = bridge.Grant{ID: bridge.GrantID(bridge.NewUUID().String()), Kind: bridge.GrantToken, Private: true, Issued: time.Now()}
	}
	s.must(err)
	if is.secret == "" {
		is.grant.Role, is.grant.Without = bridge.Speaker, 0
	}
	s.issued[c] = is
}

func (s *system) revoke(c *credential) {
	switch is, n := s.issued[c], s.moderator.node; c.kind {
	case link, moderatorLink:
		s.must(n.rooms.RevokeLink(s.ctx, room, is.secret))
	case code:
		s.must(n.rooms.RevokeCode(s.ctx, room, is.code))
	default:
		s.must(n.revocations.RevokeGrant(s.ctx, is.grant.ID))
	}
	time.Sleep(gate.SweepInterval) // virtual time
}

func (s *system) join(p *person, c *credential, i int) (*bridge.Session, *node, error) {
	req := bridge.JoinRequest{
		Room: room, Name: p.shownName, Kind: bridge.Guest, Dialect: "test", Shows: bridge.ShowsRecording,
		Remote: netip.AddrFrom4([4]byte{192, 0, 2, p.address}), Secret: s.issued[c].secret, Grant: s.issued[c].grant,
	}
	if c.kind == password {
		req.Secret = password
	}
	if p.account {
		req.Kind, req.User = bridge.Person, bridge.UserID("test:"+p.name)
	}
	if p.key {
		req.Key = bridge.Secret("key of " + p.name)
	}
	session, err := s.nodes[i].rooms.Join(s.ctx, req)
	return session, s.nodes[i], err
}

func (s *system) leave(id string) {
	s.must(s.clients[id].Leave(s.ctx, bridge.ByWish))
	delete(s.clients, id)
}

func (s *system) id(t *tab) bridge.ParticipantID { return s.clients[t.id].At.Self.ID }

func (s *system) moderate(c bridge.Command) { s.must(s.moderator.Do(s.ctx, c)) }

func (s *system) record(on bool) {
	if s.recorder != nil {
		s.must(s.recorder.Leave(s.ctx, bridge.ByWish))
		s.recorder = nil
	}
	if on {
		session, err := s.nodes[0].Join(s.ctx, bridge.JoinRequest{Room: room, Kind: bridge.Recorder, Grant: bridge.Grant{Role: bridge.Moderator}})
		s.must(err)
		s.must(session.Do(s.ctx, bridge.Record{On: true}))
		s.recorder = newClient(session, s.nodes[0])
	}
}

// read applies a client's events to its view, and reports whether the client is still connected.
func (s *system) read(c *client) bool {
	events, lost := c.Drain(s.ctx)
	for _, e := range events {
		if err := c.view.Apply(e); err != nil {
			s.t.Fatalf("%s received %T %+v: %v", c.At.Self.Name, e, e, err)
		}
	}
	return lost == nil
}

// settle lets each client try to enter and to be heard, whatever the room allows it.
func (s *system) settle() {
	for range 5 {
		time.Sleep(250 * time.Millisecond) // virtual time
		for _, id := range slices.Sorted(maps.Keys(s.clients)) {
			switch c := s.clients[id]; {
			case !s.read(c):
				s.leave(id)
			case c.view.Waiting:
				c.Do(s.ctx, bridge.Enter{})
			case c.pub.IsZero():
				c.pub = bridge.NewPublicationID()
				s.must(c.Do(s.ctx, bridge.Publish{Publication: bridge.Publication{ID: c.pub, Audio: bridge.Live}}))
			case slices.ContainsFunc(c.Published(), func(p bridge.Publication) bool { return p.Audio != bridge.Live }):
				c.Do(s.ctx, bridge.SetTrack{ID: c.pub})
			}
		}
	}
	if s.read(s.moderator); s.recorder != nil {
		s.read(s.recorder)
	}
}

// states returns what the clients and the recorder have received.
func (s *system) states() map[string]state {
	s.settle()
	if v := s.moderator.view; len(v.Participants)+len(v.Elsewhere)+len(v.Knocking) != len(s.clients) {
		s.t.Fatalf("%d clients are connected, but the moderator sees %+v", len(s.clients), v.Snapshot)
	}
	ids := map[bridge.PublicationID]string{}
	for id, c := range s.clients {
		ids[c.pub] = id
	}
	all := map[string]state{}
	for id, c := range s.clients {
		is := state{
			Waiting: c.view.Waiting, Moderator: c.view.Self.Role == bridge.Moderator, InGroup: c.Room() != room,
			Recorded: s.recorder != nil && s.recorder.view.Publication(c.pub) != nil,
		}
		for _, p := range c.view.Publications {
			if p.ID != c.pub && p.Audio == bridge.Live {
				is.Hears = append(is.Hears, ids[p.ID])
			}
		}
		slices.Sort(is.Hears)
		all[id] = is
	}
	return all
}
