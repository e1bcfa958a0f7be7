package cluster_test

import (
	"testing"
	"time"

	"dragoman/bridge"
)

// The room's owner, the hidden client and the service are on three different nodes.
func TestHiddenClientIsManagedAcrossNodes(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.roomOf(c.Nodes[0])
		c.join(c.Nodes[0], bridge.JoinRequest{Room: room, Name: "Ann"})
		bot := c.join(c.Nodes[1], bridge.JoinRequest{Room: room, Kind: bridge.Service, User: "bot"})
		service := bridge.JoinRequest{Room: room, Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}}
		c.join(c.Nodes[2], service).must(bridge.Amend{Target: bot.At.Self.ID, Name: "Notes"})
		operator := c.join(c.Nodes[2], service)
		if hidden := operator.At.Hidden; len(hidden) != 1 || hidden[0].Name != "Notes" {
			t.Fatalf("the service sees %v", hidden)
		}
		operator.must(bridge.Kick{Target: bot.At.Self.ID})
		if c.readEvents(); bridge.CodeOf(bot.lost) != bridge.Closed {
			t.Errorf("the hidden client's session: %v", bot.lost)
		}
	})
}

// A client with a token has no role limit. With one, a hidden client would count as a service of
// this server, and a listener could never be promoted.
func TestTokenHolderHasNoRoleLimitAfterFailover(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		room := c.roomOf(c.Nodes[0])
		mo := c.join(c.Nodes[1], bridge.JoinRequest{Room: room, Name: "Mo", Grant: bridge.Grant{Role: bridge.Moderator}})
		ann := c.join(c.Nodes[2], bridge.JoinRequest{Room: room, Name: "Ann", User: "ann", Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Listener}})
		c.Kill(c.Nodes[0])
		time.Sleep(10 * time.Second) // virtual time
		c.waitForOwner(room, time.Second, c.Nodes[1:]...)
		mo.must(bridge.Amend{Target: ann.At.Self.ID, Add: bridge.PublishAudio})
	})
}
