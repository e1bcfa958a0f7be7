//go:build !race || long

package guards

import (
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/config"
	"dragoman/e2e/driver"
	realnode "dragoman/e2e/node"
	"dragoman/media/synth"
)

// A user of OpenTalk 2.8 is one participant on a federated server. Her own site does not serve the LiveKit dialect.
func TestFederatedOpenTalk(t *testing.T) {
	t.Parallel()
	m, far := newMeeting(t), startSite(t)
	near := realnode.Start(t, realnode.Options{Config: func(c *config.Config) {
		c.Dialects, c.LiveKit = []config.Dialect{{Name: "k3k", Enabled: true}, {Name: "livekit"}}, listing(far)
	}})
	media := synth.Config{Sparse: true}
	ann := driver.OpenTalk().New(driver.Options{Addr: near.Ports().HTTP, Path: "/k3k", Name: "Ann", Media: media})
	ben := driver.NewGuest(far.door, "Ben", guest.JoinOptions{Media: media})
	all := []driver.Member{{Name: "Ben", Driver: ben}, {Name: "Ann", Driver: ann}}
	for _, p := range all {
		t.Cleanup(p.Close)
		m.must(p.Join(m.ctx, "meeting", bridge.NoRole))
		m.must(p.Publish(m.ctx, bridge.Camera))
	}
	m.must(driver.Look(m.ctx, all, all).Err())
	if others := ben.Client().People(); len(others) != 1 {
		t.Errorf("Ben sees %v", others)
	}
}
