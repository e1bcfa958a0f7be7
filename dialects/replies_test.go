package dialects_test

import (
	"context"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/dialects"
)

// A client can set up a peer connection for each of 200 cameras, with 20 frames each, without being throttled.
func TestPeerSetupIsNotThrottled(t *testing.T) {
	const peers, framesEach = 200, 20
	var x *bridge.Session
	s := &testHandler{open: func(ctx context.Context, c *dialects.Conn) (err error) {
		x, err = c.Join(ctx, bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}})
		return err
	}, frame: func(ctx context.Context, _ *dialects.Conn, f dialects.Frame) (err error) {
		if string(f.Data) == "offer" {
			_, err = x.Connect(ctx, bridge.PeerOptions{})
		}
		return err
	}}
	inBubble(t, s, func(t *testing.T, n *node) {
		if err := n.rooms.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		n.rooms = bridge.NewLocal(bridge.LocalConfig{Media: &bridgetest.Media{}})
		n.env.Host = n.rooms
		p := n.dial()
		go func() {
			for range peers {
				p.send("offer")
				for range framesEach - 1 {
					p.send("candidate")
				}
			}
		}()
		wait(time.Second)
		if got := s.frameCount(); got != peers*framesEach {
			t.Errorf("%d frames were handled, want %d", got, peers*framesEach)
		}
	})
}
