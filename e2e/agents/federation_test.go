//go:build long && !race

package agents

import (
	"context"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/config"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// TestFederatedAgentSession runs an AgentSession at a LiveKit server. Its only user is a k3k client of a node.
func TestFederatedAgentSession(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	lk := livekittest.Start(t, livekittest.Options{})
	runWorker(ctx, t, "worker/session.test.mjs", lk.URL(), livekittest.Key, lk.Secret())
	addr, path := node.Start(t, node.Options{Config: func(c *config.Config) {
		s := livekit.DefaultSettings()
		s.Name, s.URL, s.Key, s.Secret, s.Rooms = "main", lk.URL(), livekittest.Key, bridge.Secret(lk.Secret()), []string{"talk"}
		s.PuppetKind = "standard"
		c.LiveKit = []livekit.Settings{s}
	}}).Place("k3k")
	k3k, _ := driver.Lookup("k3k")
	kim := k3k.New(driver.Options{Addr: addr, Path: path, Name: "Kim"})
	t.Cleanup(kim.Close)
	if err := kim.Join(ctx, "talk", bridge.NoRole); err != nil {
		t.Fatal(err)
	}
	if err := kim.Publish(ctx, bridge.Camera); err != nil {
		t.Fatal(err)
	}
	const toneBytes = 20_000 // far more than the silence before the answer
	for tick := time.Tick(100 * time.Millisecond); ; <-tick {
		audio, _, err := kim.Received(ctx, "Assistant")
		if audio.Bytes >= toneBytes {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("Kim does not hear the agent's answer: %+v, %v", audio, err)
		}
	}
}
