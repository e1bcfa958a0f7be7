package cluster_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/clustertest"
	"dragoman/cluster/placement"
)

// testCluster is an in-memory cluster and its clients.
type testCluster struct {
	*clustertest.Cluster
	t      *testing.T
	people []*testClient
}

// testClient is a client of one node. It checks each event that it receives for consistency.
type testClient struct {
	*bridge.Session
	t      *testing.T
	node   *clustertest.Node
	name   string
	view   *bridgetest.View
	events []bridge.Event
	lost   error
}

func withCluster(t *testing.T, nodes int, f func(t *testing.T, c *testCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var log *slog.Logger
		if os.Getenv("CLUSTER_LOG") != "" {
			log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
		}
		inner, err := clustertest.NewCluster(nodes, log, func() bridge.LocalConfig {
			return bridge.LocalConfig{Media: &bridgetest.Media{}}
		})
		c := &testCluster{Cluster: inner, t: t}
		defer func() {
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		}()
		if err == nil {
			err = c.Settle(time.Minute)
		}
		if err != nil {
			t.Fatal(err)
		}
		f(t, c)
	})
}

// roomOf returns a room ID whose home node is n, so that the room will run there.
func (c *testCluster) roomOf(n *clustertest.Node) bridge.RoomID {
	for i := range 10_000 {
		room := bridge.RoomID(fmt.Sprint("room-", i))
		if home, ok := placement.Home(room, n.Gossip.View().Nodes); ok && home.ID == n.ID() {
			return room
		}
	}
	c.t.Fatal("found no room ID with that home node")
	return ""
}

func (c *testCluster) join(n *clustertest.Node, req bridge.JoinRequest) *testClient {
	c.t.Helper()
	req.Shows = bridge.ShowsPrivateChat
	if req.Create == nil {
		req.Create = &bridge.Spec{Settings: bridge.Settings{KeepChat: 100}}
	}
	s, err := n.Join(c.t.Context(), req)
	if err != nil {
		c.t.Fatalf("%s joins at %s: %v", req.Name, n.ID(), err)
	}
	d := &testClient{Session: s, t: c.t, node: n, name: req.Name, view: bridgetest.NewView(s.At)}
	d.view.KeepChat = 100
	d.view.Hidden = c.known // a message from the other side of a partition may come from a participant who has not rejoined yet
	c.people = append(c.people, d)
	return d
}

// joinAll joins three clients on each node to a room that runs on the first node.
func (c *testCluster) joinAll(nodes ...*clustertest.Node) (room bridge.RoomID) {
	room = c.roomOf(nodes[0])
	for i, n := range nodes {
		for j := range 3 {
			d := c.join(n, bridge.JoinRequest{Room: room, Name: fmt.Sprintf("p%d%d", i, j), Grant: bridge.Grant{Role: []bridge.Role{bridge.Moderator, bridge.Speaker, bridge.Listener}[j]}})
			if j < 2 {
				d.must(bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live, Video: bridge.Live}})
			}
		}
	}
	c.readEvents()
	return room
}

func (d *testClient) must(cmd bridge.Command) {
	d.t.Helper()
	if err := d.Do(context.Background(), cmd); err != nil {
		d.t.Fatalf("%s: %T: %v", d.name, cmd, err)
	}
}

// readEvents makes every client read its pending events.
func (c *testCluster) readEvents() {
	c.t.Helper()
	synctest.Wait()
	for _, d := range c.people {
		events, err := d.Drain(context.Background())
		for _, e := range events {
			d.events = append(d.events, e)
			if err := d.view.Apply(e); err != nil {
				c.t.Errorf("%s received %T%+v: %v", d.name, e, e, err)
			}
		}
		if err != nil && d.lost == nil {
			d.lost = err
		}
	}
}

// checkViews checks that exactly the named clients are in the room and that their views match the owner's state.
func (c *testCluster) checkViews(owner *clustertest.Node, room bridge.RoomID, names ...string) {
	c.t.Helper()
	c.readEvents()
	s, _, err := bridgetest.Claim(context.Background(), owner.Local, room, bridge.NewNodeQueue(0), nil)
	if err != nil {
		c.t.Fatalf("the room is not at %s: %v", owner.ID(), err)
	}
	have := []string{}
	for _, m := range s.Members {
		have = append(have, m.Participant.Name)
	}
	slices.Sort(have)
	slices.Sort(names)
	if !slices.Equal(have, names) {
		c.t.Errorf("participants = %v, want %v", have, names)
	}
	for _, d := range c.people {
		if !slices.Contains(names, d.name) {
			continue
		}
		at, ok := bridgetest.SnapshotFor(s, d.At.Self.ID)
		if d.lost != nil || !ok {
			c.t.Errorf("%s was disconnected: %v", d.name, d.lost)
			continue
		}
		sortPeople(d.view.Participants)
		sortPeople(at.Participants)
		sortPubs(d.view.Publications)
		sortPubs(at.Publications)
		sortChat(d.view.Chat)
		sortChat(at.Chat)
		d.view.Room.Members = at.Room.Members
		if err := d.view.Diff(at); err != nil {
			c.t.Errorf("%s: %v", d.name, err)
		}
	}
}

// After a failover, participants who joined at the same time may be in any order.
func sortPeople(p []bridge.Participant) {
	slices.SortFunc(p, func(a, b bridge.Participant) int { return strings.Compare(a.ID.String(), b.ID.String()) })
}

// Messages sent at the same time on both sides of a partition may arrive in either order.
func sortChat(s []bridge.Said) {
	slices.SortFunc(s, func(a, b bridge.Said) int { return strings.Compare(a.ID.String(), b.ID.String()) })
}

func (c *testCluster) known(id bridge.ParticipantID) bool {
	return slices.ContainsFunc(c.people, func(d *testClient) bool { return d.At.Self.ID == id })
}

func sortPubs(p []bridge.Publication) {
	slices.SortFunc(p, func(a, b bridge.Publication) int { return strings.Compare(a.ID.String(), b.ID.String()) })
}

// waitForOwner waits until the room runs on exactly one of the given nodes.
func (c *testCluster) waitForOwner(room bridge.RoomID, most time.Duration, among ...*clustertest.Node) *clustertest.Node {
	c.t.Helper()
	for end := time.Now().Add(most); ; {
		var at []*clustertest.Node
		for _, n := range among {
			if slices.Contains(n.Local.Rooms(), room) {
				at = append(at, n)
			}
		}
		if len(at) == 1 {
			return at[0]
		}
		if time.Now().After(end) {
			c.t.Fatalf("the room runs on %d nodes after %v", len(at), most)
		}
		time.Sleep(50 * time.Millisecond) // in a synctest bubble
	}
}

// Clients of three nodes share a room that runs on one of them.
func TestRoomSpansThreeNodes(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.joinAll(c.Nodes...)
		if owner := c.waitForOwner(room, time.Second, c.Nodes...); owner != c.Nodes[0] {
			t.Errorf("the room runs at %s", owner.ID())
		}
		c.checkViews(c.Nodes[0], room, "p00", "p01", "p02", "p10", "p11", "p12", "p20", "p21", "p22")
		for i, n := range c.Nodes {
			list, err := n.List(t.Context())
			at := slices.IndexFunc(list, func(i bridge.Info) bool { return i.ID == room })
			if err != nil || len(list) != 1+i || at < 0 || list[at].Members != 9 {
				t.Errorf("%s lists %+v, %v", n.ID(), list, err)
			}
			if info, err := n.Lookup(t.Context(), room); err != nil || info.Members != 9 {
				t.Errorf("Lookup on %s = %+v, %v", n.ID(), info, err)
			}
			if err := n.Create(t.Context(), bridge.Spec{ID: room}); bridge.CodeOf(err) != bridge.Exists {
				t.Errorf("second Create on %s = %v, want Exists", n.ID(), err)
			}
			id := bridge.RoomID(fmt.Sprint("made-", i))
			if err := n.Create(t.Context(), bridge.Spec{ID: id}); err != nil {
				t.Error(err)
			}
			if _, err := c.Nodes[2-i].Lookup(t.Context(), id); err != nil {
				t.Errorf("a room created on %s is not found: %v", n.ID(), err)
			}
		}
	})
}

// When the owner dies, the room fails over within ten seconds with its state and all surviving participants.
func TestOwnerDies(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.joinAll(c.Nodes...)
		mo, guest := c.people[3], c.people[7]
		for _, cmd := range []bridge.Command{
			bridge.SetSecrets{Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m", bridge.Speaker: "s"}},
			bridge.Mute{Targets: []bridge.ParticipantID{guest.At.Self.ID}, Force: true},
			bridge.PutDoc{Key: "k/x", Value: []byte("doc")},
			bridge.Say{ID: bridge.NewMessageID(), Text: "before"},
			bridge.SetRole{Target: c.people[8].At.Self.ID, Role: bridge.Speaker},
			bridge.Lock{On: true},
		} {
			if _, isRole := cmd.(bridge.SetRole); isRole {
				continue // this participant's role is limited to Listener
			}
			mo.must(cmd)
		}
		guest.must(bridge.RaiseHand{Up: true})
		c.readEvents()
		media := guest.Published()
		c.Kill(c.Nodes[0])
		begin := time.Now()
		owner := c.waitForOwner(room, 10*time.Second, c.Nodes[1], c.Nodes[2])
		for until := begin.Add(10 * time.Second); time.Now().Before(until); time.Sleep(100 * time.Millisecond) { // in a synctest bubble
			c.readEvents()
			if len(c.people[3].view.Participants) == 5 && len(c.people[8].view.Participants) == 5 {
				break
			}
		}
		t.Logf("failed over to %s after %v", owner.ID(), time.Since(begin))
		c.checkViews(owner, room, "p10", "p11", "p12", "p20", "p21", "p22")
		for _, d := range c.people[3:] {
			for _, e := range d.events {
				if _, gone := e.(bridge.Relocated); gone {
					t.Errorf("%s received Relocated", d.name)
				}
			}
		}
		if now := guest.Published(); !slices.EqualFunc(media, now, func(a, b bridge.Publication) bool { return a.ID == b.ID }) || now[0].Audio != bridge.ForceMuted {
			t.Errorf("publications = %+v, before the failover %+v", now, media)
		}
		s, _, _ := bridgetest.Claim(t.Context(), owner.Local, room, bridge.NewNodeQueue(0), nil)
		isMuted := func(a bridge.Attendance) bool { return a.Mutes != 0 }
		if e := s.Settings; !e.Locked || e.Spec.Secrets[bridge.Speaker] != "s" || len(s.Chat) != 1 || len(s.Docs) != 1 || !slices.ContainsFunc(e.Attendances, isMuted) {
			t.Errorf("settings = %+v, chat = %+v", e, s.Chat)
		}
		if _, err := c.Nodes[1].Join(t.Context(), bridge.JoinRequest{Room: room, Secret: "s"}); bridge.CodeOf(err) != bridge.RoomLocked {
			t.Errorf("Join of the locked room = %v, want RoomLocked", err)
		}
		mo.must(bridge.Say{ID: bridge.NewMessageID(), Text: "after"})
		c.checkViews(owner, room, "p10", "p11", "p12", "p20", "p21", "p22")
	})
}
