package cluster_test

import (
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
