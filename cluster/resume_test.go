package cluster_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
)

// A client can resume on another node with the first node's token, once. It keeps its role, even in a locked room
// with a password. The other participants see no leave or join.
func TestResumeOnAnotherNode(t *testing.T) {
	for owner := range 3 { // the owner is the old node, the new node or a third node
		withCluster(t, 3, func(t *testing.T, c *testCluster) {
			room := c.roomOf(c.Nodes[owner])
			mo := c.join(c.Nodes[2], bridge.JoinRequest{Room: room, Name: "Mo", Grant: bridge.Grant{Role: bridge.Moderator}, Create: &bridge.Spec{}})
			ann := c.join(c.Nodes[0], bridge.JoinRequest{Room: room, Name: "Ann", Dialect: "toy", Attrs: map[string]string{"a": "b"}, Grant: bridge.Grant{Role: bridge.Speaker}})
			ann.must(bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live}})
			ann.must(bridge.RaiseHand{Up: true})
			mo.must(bridge.SetSecrets{Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "s", bridge.Listener: "l", bridge.Moderator: "m"}})
			mo.must(bridge.Lock{On: true})
			token := ann.Detach(t.Context(), time.Minute)
			if token == "" {
				t.Fatal("no token")
			}
			time.Sleep(time.Second) // in a synctest bubble
			c.readEvents()
			mo.events = nil
			back, err := c.Nodes[1].Resume(t.Context(), token)
			if err != nil {
				t.Fatalf("owner %d: %v", owner, err)
			}
			self := back.At.Self
			if self.ID != ann.At.Self.ID || self.Name != "Ann" || self.Role != bridge.Speaker || self.Hand.IsZero() || self.Away || self.Attrs["a"] != "b" {
				t.Errorf("owner %d: came back as %+v", owner, self)
			}
			if back.Memo != nil || len(back.At.Participants) != 1 || len(back.At.Publications) != 0 {
				t.Errorf("owner %d: %+v", owner, back.At)
			}
			if err := back.Do(t.Context(), bridge.RaiseHand{}); err != nil {
				t.Errorf("owner %d: %v", owner, err)
			}
			time.Sleep(10 * time.Second) // in a synctest bubble
			c.readEvents()
			if got := mo.countChanges(); len(got) != 1 || got["a stream"] != 1 {
				t.Errorf("owner %d: the other participant received %v", owner, got)
			}
			for i, n := range c.Nodes {
				if _, err := n.Resume(t.Context(), token); bridge.CodeOf(err) != bridge.NotFound {
					t.Errorf("second Resume on node %d = %v, want NotFound", i, err)
				}
			}
			if info, err := c.Nodes[2].Lookup(t.Context(), room); err != nil || info.Members != 2 {
				t.Errorf("owner %d: %+v, %v", owner, info, err)
			}
			if err := back.Leave(t.Context(), bridge.ByWish); err != nil {
				t.Error(err)
			}
		})
	}
}

// A waiting client resumes on another node and keeps its place, even in a locked room. It receives its admission, also
// one from the time in which it was away.
func TestResumeInWaitingRoomOnAnotherNode(t *testing.T) {
	for owner := range 3 {
		for _, admittedEarly := range []bool{false, true} {
			withCluster(t, 3, func(t *testing.T, c *testCluster) { resumeWaiting(t, c, c.roomOf(c.Nodes[owner]), admittedEarly) })
		}
	}
}

func resumeWaiting(t *testing.T, c *testCluster, room bridge.RoomID, admittedEarly bool) {
	mo := c.join(c.Nodes[2], bridge.JoinRequest{Room: room, Name: "Mo", Grant: bridge.Grant{Role: bridge.Moderator}, Create: &bridge.Spec{}})
	mo.must(bridge.SetWaitingRoom{On: true})
	ann := c.join(c.Nodes[0], bridge.JoinRequest{Room: room, Name: "Ann"})
	mo.must(bridge.Lock{On: true})
	token, admit := ann.Detach(t.Context(), time.Minute), bridge.Admit{Target: ann.At.Self.ID, OK: true}
	if admittedEarly {
		mo.must(admit)
	}
	time.Sleep(time.Second) // in a synctest bubble
	c.readEvents()
	mo.events = nil
	back, err := c.Nodes[1].Resume(t.Context(), token)
	if err != nil {
		t.Fatal(err)
	}
	if self := back.At.Self; !back.At.Waiting || self.Away || self.ID != ann.At.Self.ID || !self.Joined.Equal(ann.At.Self.Joined) {
		t.Errorf("resumed as %+v", back.At)
	}
	time.Sleep(2 * time.Minute) // in a synctest bubble; outlasts the grace period
	c.readEvents()
	if !admittedEarly {
		if len(mo.events) != 1 || !isPresentKnock(mo.events[0]) {
			t.Errorf("the moderator received %+v, want one Knocked of a connected participant", mo.events)
		}
		if err := back.Do(t.Context(), bridge.Enter{}); bridge.CodeOf(err) != bridge.Forbidden {
			t.Errorf("Enter before the admission = %v, want Forbidden", err)
		}
		mo.must(admit)
		time.Sleep(time.Second) // in a synctest bubble
	}
	if events, err := back.Drain(t.Context()); err != nil || !slices.Contains(events, bridge.Event(bridge.Admitted{})) {
		t.Errorf("received %+v, %v, want Admitted", events, err)
	}
	if err := errors.Join(back.Do(t.Context(), bridge.Enter{}), back.Leave(t.Context(), bridge.ByWish)); err != nil {
		t.Error(err)
	}
}

func isPresentKnock(e bridge.Event) bool {
	k, ok := e.(bridge.Knocked)
	return ok && !k.Gone && !k.P.Away
}

// A session cannot be resumed after its node has died.
func TestResumeFailsAfterNodeDeath(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		room := c.roomOf(c.Nodes[1])
		ann := c.join(c.Nodes[0], bridge.JoinRequest{Room: room, Name: "Ann"})
		token := ann.Detach(t.Context(), time.Minute)
		c.Kill(c.Nodes[0])
		if _, err := c.Nodes[1].Resume(t.Context(), token); bridge.CodeOf(err) != bridge.NotFound {
			t.Errorf("%v", err)
		}
		if _, err := c.Nodes[1].Resume(t.Context(), ""); bridge.CodeOf(err) != bridge.NotFound {
			t.Errorf("without a token: %v", err)
		}
	})
}
