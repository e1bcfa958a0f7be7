package dialects_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/dialects"
)

// A client that rejoins from another network does not appear twice for long. A client that has only lost media, or
// still responds to pings, stays connected.
func TestLivenessCheck(t *testing.T) {
	for name, tt := range map[string]struct {
		newcomer string
		answers  bool // until its media is down
		recovers bool // afterwards
		gone     bool // after six seconds
	}{
		"comes back":                         {"Ann", false, false, true},
		"another user joins":                 {"Ben", false, false, false},
		"has two tabs, one bad":              {"Ann", true, true, false},
		"outage after a namesake has joined": {"Ann", true, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := &testHandler{open: func(ctx context.Context, c *dialects.Conn) error {
				x, err := c.Join(ctx, bridge.JoinRequest{Room: "r", Name: "Ann", Dialect: "old"})
				if err == nil {
					_, err = x.Connect(ctx, bridge.PeerOptions{})
				}
				return err
			}}
			inBubble(t, s, func(t *testing.T, n *node) {
				n.o.Limits = dialects.Limits{First: -1, Join: -1}
				media := &bridgetest.Media{}
				if err := n.rooms.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
				n.rooms = bridge.NewLocal(bridge.LocalConfig{Media: media})
				n.env.Host = n.rooms
				if err := n.rooms.Create(t.Context(), bridge.Spec{ID: "r"}); err != nil {
					t.Fatal(err)
				}
				var reachable atomic.Bool
				reachable.Store(tt.answers)
				ws := n.dialWithoutReading().ws
				sendPong := ws.PingHandler()
				ws.SetPingHandler(func(payload string) error {
					if !reachable.Load() {
						return nil
					}
					return sendPong(payload)
				})
				go ws.ReadMessage()
				synctest.Wait()
				if _, err := n.rooms.Join(t.Context(), bridge.JoinRequest{Room: "r", Name: tt.newcomer, Dialect: "old"}); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				reachable.Store(tt.recovers)
				media.Peers()[0].Fire(bridge.PeerChanged{State: bridge.PeerDisconnected})
				wait(6 * time.Second)
				if gone := len(s.closed()) > 0; gone != tt.gone {
					t.Errorf("gone: %t (%v)", gone, s.closed())
				}
			})
		})
	}
}
