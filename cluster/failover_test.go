package cluster_test

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// A failover also restores waiting, hidden and temporarily disconnected participants.
func TestFailoverRestoresAllParticipants(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.roomOf(c.Nodes[0])
		spec := &bridge.Spec{Settings: bridge.Settings{KeepChat: 100, WaitingRoom: true}}
		join := func(n int, name string, kind bridge.Kind, role bridge.Role) *testClient {
			return c.join(c.Nodes[n], bridge.JoinRequest{Room: room, Create: spec, Name: name, Kind: kind, Grant: bridge.Grant{Role: role}})
		}
		mo := join(1, "mo", bridge.Person, bridge.Moderator)
		rec := join(2, "rec", bridge.Recorder, bridge.Moderator)
		waits := join(2, "waits", bridge.Person, bridge.Speaker)
		let := join(1, "let", bridge.Person, bridge.Speaker)
		away := join(2, "away", bridge.Person, bridge.Moderator)
		join(0, "dies", bridge.Person, bridge.Moderator)
		rec.must(bridge.Record{On: true})
		mo.must(bridge.SetConsent{Consent: bridge.ConsentYes}) // the recorder sees the publication only while this lasts
		mo.must(bridge.Admit{Target: let.At.Self.ID, OK: true})
		pub := bridge.Publication{ID: bridge.NewPublicationID(), Video: bridge.Live, Layers: []bridge.Layer{{RID: "q"}, {RID: "h"}}}
		mo.must(bridge.Publish{Publication: pub})
		away.must(bridge.Want{ID: pub.ID, Layer: "h"})
		gone := join(1, "gone", bridge.Person, bridge.Moderator)
		token := away.Detach(t.Context(), time.Minute)
		c.people = slices.DeleteFunc(c.people, func(d *testClient) bool { return d == away })
		c.readEvents()

		c.Kill(c.Nodes[0])
		if gone.Detach(t.Context(), time.Minute) == "" { // while the room has no owner
			t.Error("Detach during the failover returned no resume token")
		}
		c.people = slices.DeleteFunc(c.people, func(d *testClient) bool { return d == gone })
		time.Sleep(10 * time.Second) // in a synctest bubble
		owner := c.waitForOwner(room, time.Second, c.Nodes[1:]...)
		c.checkViews(owner, room, "mo", "rec", "waits", "let", "away", "gone")
		s, _, err := bridgetest.Claim(t.Context(), owner.Local, room, bridge.NewNodeQueue(0), nil)
		if err != nil || !s.Room.Recording || !s.Room.WaitingRoom {
			t.Errorf("the room is %+v, %v", s.Room, err)
		}
		for _, m := range s.Members {
			name := m.Participant.Name
			if m.Waiting != (name == "waits" || name == "let") || m.Admitted != (name == "let") || m.Participant.Away != (name == "away" || name == "gone") {
				t.Errorf("%s is %+v", name, m)
			}
		}
		let.must(bridge.Enter{})
		mo.must(bridge.Admit{Target: waits.At.Self.ID, OK: true})
		c.readEvents()
		waits.must(bridge.Enter{})
		back, err := c.Nodes[2].Resume(t.Context(), token)
		if err != nil || len(back.At.Participants) != 4 {
			t.Fatalf("resumed in %+v, %v", back, err)
		}
		away.Session = back
		c.checkViews(owner, room, "mo", "rec", "waits", "let", "away", "gone")
		wanted := ""
		for _, e := range mo.events {
			if w, ok := e.(bridge.Wanted); ok {
				wanted = w.Layer
			}
		}
		if wanted != "h" {
			t.Errorf("wanted layer = %q, want h", wanted)
		}
		rec.must(bridge.Record{})
		if err := away.Leave(t.Context(), bridge.ByWish); err != nil {
			t.Error(err)
		}
		mo.must(bridge.CloseRoom{})
		c.readEvents()
		for _, d := range c.people {
			if d.lost == nil && d.name != "dies" {
				t.Errorf("%s is still in the room", d.name)
			}
		}
	})
}

// A new node takes over as home node for some rooms, and all nodes delete the entries of rooms that end.
func TestNewNodeBecomesHome(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		var rooms []bridge.RoomID
		for i := range 40 {
			room := bridge.RoomID(string(rune('a'+i%26)) + string(rune('a'+i/26)))
			if err := c.Nodes[i%2].Create(t.Context(), bridge.Spec{ID: room, NeverJoined: 5 * time.Minute}); err != nil {
				t.Fatal(err)
			}
			rooms = append(rooms, room)
		}
		third, err := c.Add()
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Settle(time.Minute); err != nil {
			t.Fatal(err)
		}
		find := func() {
			t.Helper()
			for _, room := range rooms {
				for _, n := range c.Nodes {
					if n == third || n == c.Nodes[0] {
						if _, err := n.Lookup(t.Context(), room); err != nil {
							t.Errorf("%s does not find %s: %v", n.ID(), room, err)
						}
					}
				}
			}
		}
		find()                       // immediately: the new home node has to query the owners
		time.Sleep(10 * time.Second) // in a synctest bubble
		find()                       // by now the owners have announced their rooms
		homes := third.Stats().Homes
		if homes < 5 || homes > 25 {
			t.Errorf("the new node is the home of %d of 40 rooms", homes)
		}
		if n := len(third.Local.Rooms()); n != 0 {
			t.Errorf("%d rooms moved to the new node, want 0", n)
		}
		time.Sleep(6 * time.Minute) // in a synctest bubble: the rooms end
		total := 0
		for _, n := range c.Nodes {
			total += n.Stats().Homes + n.Stats().Owned
		}
		if total != 0 {
			t.Errorf("%d entries remain for rooms that have ended", total)
		}
	})
}

// A node whose only client is waiting receives no RoomChanged, but may be the one that reopens the room.
func TestLockSurvivesOnANodeWithAWaitingClient(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		room := c.joinAll(c.Nodes[0])
		c.named("p00").must(bridge.SetWaitingRoom{On: true})
		c.join(c.Nodes[1], bridge.JoinRequest{Room: room, Name: "waits"})
		c.named("p00").must(bridge.Lock{On: true})
		c.settle()
		c.Kill(c.Nodes[0])
		time.Sleep(15 * time.Second) // in a synctest bubble
		if info, err := c.Nodes[1].Lookup(t.Context(), room); err != nil || !info.Locked {
			t.Errorf("after the failover: locked = %v, error %v", info.Locked, err)
		}
	})
}
