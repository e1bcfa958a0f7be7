//go:build !race || long

package relay_test

import (
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/media/synth"
)

// A node whose subscribers want only stills receives only stills, of the lowest layer.
func TestStillsOnly(t *testing.T) {
	w := newTestCluster(t, 2)
	a, b := w.nodes[0], w.nodes[1]
	room := w.room(0)
	cam := w.publish(0, room, synth.Config{Simulcast: true})
	local := w.watch(0, room, cam.pub)
	w.must(local.peer.Prefer(cam.pub, bridge.LayerWish{RID: "q"}))
	local.sees(cam.pub, 5)
	v := w.join(1, room, synth.Config{}, bridge.PeerOptions{})
	w.must(v.peer.Send(cam.pub, bridge.SendOptions{NoAudio: true}))
	w.must(v.peer.Prefer(cam.pub, bridge.LayerWish{Stills: true}))
	v.send()
	v.sees(cam.pub, 1)
	crossed, sent := b.crossed(cam.pub, bridge.Video), local.video(cam.pub).Packets
	v.sees(cam.pub, 1)
	crossed, sent = b.crossed(cam.pub, bridge.Video)-crossed, local.video(cam.pub).Packets-sent
	t.Logf("%d of %d packets were relayed between two stills", crossed, sent)
	if all := b.taken(a); !slices.Equal(all, []string{"video q"}) || crossed >= uint64(sent)/2 {
		t.Errorf("more than stills were relayed; layers: %q", all)
	}
	w.must(v.peer.Prefer(cam.pub, bridge.LayerWish{RID: "q"}))
	v.sees(cam.pub, 30)
	if s := v.video(cam.pub); s.Broken+s.Undecodable > 0 {
		t.Errorf("corrupt video: %+v", s)
	}
}
