//go:build !race || long

package whip

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/e2e/node"
	"dragoman/media/synth"
)

// await waits until the received track of a kind meets a condition.
func (c client) await(t *testing.T, kind string, holds func(synth.Stats) bool) synth.Stats {
	t.Helper()
	for ctx, tick := timeout(t), time.Tick(10*time.Millisecond); ctx.Err() == nil; <-tick {
		for _, s := range c.Stats() {
			if s.Kind == kind && holds(s) {
				return s
			}
		}
	}
	t.Fatalf("unexpected %s: %+v", kind, c.Stats())
	return synth.Stats{}
}

func showing(encoder client) func(synth.Stats) bool {
	return func(s synth.Stats) bool { return s.Last.Source == encoder.source }
}

func hasPackets(s synth.Stats) bool { return s.Packets > 0 }

func TestPlaceholder(t *testing.T) {
	t.Parallel()
	url := node.Start(t, node.Options{}).URL()
	player, pinned := connect(t, url+"/whep/demo", ""), connectWith(t, synth.Config{Sparse: true}, url+"/whep/demo?codec=h264", "")
	post(t, 400, url+"/whep/demo?codec=mpeg2", "", player.offer)
	post(t, 422, url+"/whep/demo?codec=av1", "", player.offer)
	if s := pinned.await(t, "video", hasPackets); s.Codec != "H264" || strings.Contains(pinned.answer, "VP8/") {
		t.Errorf("%+v after the answer\n%s", s, pinned.answer)
	}
	player.await(t, "video", hasPackets)
	encoder := connect(t, url+"/whip/demo", "")
	before := player.await(t, "video", showing(encoder))
	send(t, 200, "DELETE", url+encoder.location, "")
	if s := player.await(t, "video", func(s synth.Stats) bool { return s.Foreign > before.Foreign }); s.Backward != 0 {
		t.Errorf("%+v", s)
	}
}

func TestSingleSourceIsForwarded(t *testing.T) {
	t.Parallel()
	nodes := node.Cluster(t, 2)
	first := connect(t, nodes[0].URL()+"/whip/demo", "")
	var originals atomic.Int64
	player := connectWith(t, synth.Config{Sparse: true, FewCodecs: true, OnAudio: func(source uint32) {
		if source == first.source {
			originals.Add(1)
		}
	}}, nodes[1].URL()+"/whep/demo", "")
	if !strings.Contains(player.answer, "sprop-stereo=1") {
		t.Error("the answer does not announce stereo")
	}
	awaitOriginal := func() {
		t.Helper()
		originals.Store(0)
		player.await(t, "audio", func(synth.Stats) bool { return originals.Load() > 3 })
	}
	awaitMix := func() {
		t.Helper()
		since := player.await(t, "audio", hasPackets).Packets
		player.await(t, "audio", func(s synth.Stats) bool {
			if originals.Swap(0) > 0 {
				since = s.Packets
			}
			return s.Packets > since+10
		})
	}
	awaitOriginal()
	second := connect(t, nodes[0].URL()+"/whip/demo", "")
	awaitMix()
	send(t, 200, "DELETE", nodes[0].URL()+second.location, "")
	awaitOriginal()
	send(t, 200, "DELETE", nodes[0].URL()+first.location, "")
	awaitMix()
}
