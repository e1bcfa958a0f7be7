//go:build !race || long

package relay_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/media/synth"
)

// A mirror pulls its original from another node, and other nodes can pull the copy.
func TestMirror(t *testing.T) {
	w := newTestCluster(t, 2)
	room, copied := w.room(0), bridge.NewPublicationID()
	ann, owner := w.publish(0, room, synth.Config{}), w.publish(1, room, synth.Config{})
	stop, err := w.nodes[1].engine.Mirror(room, ann.pub, copied)
	w.must(err)
	defer stop()
	w.must(owner.Do(w.ctx, bridge.Publish{Publication: bridge.Publication{ID: copied, Audio: bridge.Live, Video: bridge.Live}}))
	for node := range 2 {
		v := w.watch(node, room, copied)
		v.hears(copied)
		v.sees(copied, 30)
	}
	w.must(owner.Do(w.ctx, bridge.SetTrack{ID: copied, Track: bridge.Audio, Muted: true}))
	w.until("the closed gate", func() bool { return !w.nodes[1].engine.Availability(copied).Open[bridge.Audio] })
	w.watch(1, room, ann.pub).hears(ann.pub)
}
