package spreed_test

import (
	"context"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/dialects/spreed"
	"dragoman/dialects/spreed/client"
)

type failingLookup struct{ bridge.Host }

func (h failingLookup) Lookup(ctx context.Context, id bridge.RoomID) (bridge.Info, error) {
	if id == "Team" {
		return bridge.Info{}, bridge.Errorf(bridge.Unavailable, "the node is unreachable")
	}
	return h.Host.Lookup(ctx, id)
}

func TestOutageDoesNotFoldRoomName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.cfg, w.Env.Host = func(c *spreed.Config) { c.IgnoreRoomCase = true }, failingLookup{w.Env.Host}
		w.open()
		defer w.Close()
		c, err := client.Dial(t.Context(), client.Config{URL: "ws://dragoman.test/ws", Dialer: dialer(w), Name: "Amy", Peers: newPeer})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if c.Join(t.Context(), "Team", "") == nil {
			t.Error("the client has joined another room")
		}
		for _, name := range []string{"team", "Team"} { // a running room stays reachable by both spellings
			if err := c.Join(t.Context(), name, ""); err != nil {
				t.Errorf("joining %s: %v", name, err)
			}
		}
	})
}
