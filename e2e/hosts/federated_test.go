//go:build long

package hosts

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"dragoman/cluster/livekit"
	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// The other server has a guest of the address from the admission until the address is replaced.
func TestAddressInAFederatedRoom(t *testing.T) {
	const secret = "a secret of two servers in a test"
	s := newSite(t)
	remote := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Cluster.Name = "remote"
		c.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Settings: object{"keys": []any{object{"key": "peer", "secret": secret}}}}}
	}})
	awaitRemoteMembers := func(want int) {
		t.Helper()
		for end := time.Now().Add(testkit.Timeout); ; <-time.After(20 * time.Millisecond) {
			room, err := node.Operator(remote.Admin()).Room(t.Context(), "review")
			if room.Members == want {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("the remote room has %d members, want %d: %v", room.Members, want, err)
			}
		}
	}
	n := s.start(func(c *config.Config) {
		peer := livekit.DefaultSettings()
		peer.Name, peer.URL, peer.Key, peer.Secret = "peer", "ws://"+remote.Ports().HTTP+"/livekit", "peer", secret
		c.LiveKit = []livekit.Settings{peer}
	})
	jane := s.signIn(n, "jane")
	jane.do(200, "POST", "meetings", meetingForm("Review"))
	m := jane.only(upcoming)
	code := jane.address("POST", m, nil)
	host := jane.join(true, "invite", code)
	guest := s.newClient(n).join(true, "invite", code)
	var knock struct{ ID string }
	s.check(json.Unmarshal([]byte(host.await("knock")), &knock))
	s.check(operator(n).Peer(t.Context(), fmt.Sprint(m.Room), "peer", "review"))
	awaitRemoteMembers(1)

	host.request(true, object{"type": "admit", "target": knock.ID})
	awaitRemoteMembers(2)

	jane.address("PUT", m, object{"replace": true})
	guest.await("ended")
	awaitRemoteMembers(1)
}
