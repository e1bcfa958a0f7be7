//go:build !race || long

package e2e

import (
	"context"
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// The dialects with one audio track for each participant play a second microphone, and return to the first.
func TestSecondAudioTrackIsHeard(t *testing.T) {
	t.Parallel()
	lk, _ := driver.Lookup("livekit")
	m := newMeeting(t, node.Start(t, node.Options{}), lk, lk)
	agent := m.enter(lk, "Agent")
	var listeners []driver.Member
	for _, name := range []string{"k3k", "asn", "spreed"} {
		d, _ := driver.Lookup(name)
		p := m.newMember(d, name)
		m.must(p.Join(m.ctx, m.room, bridge.NoRole), "join")
		listeners = append(listeners, p)
	}
	m.must(listeners[2].Publish(m.ctx, bridge.Camera), "start Spreed's calls")
	m.waitForMedia(listeners, []driver.Member{agent})
	deaf := func(ctx context.Context, p driver.Member) error { return p.Deaf(ctx, "Agent") }
	m.must(agent.Mute(m.ctx, true), "mute")
	m.each(listeners, "hear no first track", deaf)

	second := livekittest.PublishTone(t, agent.Driver.(*driver.Guest).Client(), livekittest.Microphone, 1000)
	m.each(listeners, "hear the second track", func(ctx context.Context, p driver.Member) error { return p.Hears(ctx, "Agent") })
	m.must(agent.Driver.(*driver.Guest).Client().Room.LocalParticipant.UnpublishTrack(second.SID()), "unpublish")
	m.each(listeners, "hear no second track", deaf)
	m.must(agent.Mute(m.ctx, false), "unmute")
	m.waitForMedia(listeners, []driver.Member{agent})
}
