//go:build !race || long

package relay_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/relay"
	"dragoman/media"
	"dragoman/media/synth"
)

func TestPublisherSlowsDownForViewerOnAnotherNode(t *testing.T) {
	const downlink = 500_000
	w := newTestCluster(t, 2, func(_ *relay.Settings, c *media.Config) { c.MaxDownlink = downlink })
	room := w.room(0)
	cam := w.publish(0, room, synth.Config{})
	w.watch(0, room, cam.pub).sees(cam.pub, 1)
	w.watch(1, room, cam.pub).sees(cam.pub, 1)
	isUnlimited := func() bool { return cam.far.MaxBitrate() > 2*downlink }
	w.until("the first REMB", isUnlimited)
	slow := w.join(1, room, synth.Config{}, bridge.PeerOptions{ReduceVideo: true})
	slow.send(cam.pub)
	w.until("a lower REMB", func() bool { return cam.far.MaxBitrate() < downlink })
	w.must(slow.peer.Close())
	w.until("the end of the limit", isUnlimited)
}
