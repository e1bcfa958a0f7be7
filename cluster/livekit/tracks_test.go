//go:build !race || long

package livekit

import (
	"maps"
	"testing"

	protocol "github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/cluster/livekit/livekittest"
)

// Tracks cross to a LiveKit room and from there to another installation, with their names, sources and media. The Go SDK
// cannot publish a track without a source, so a federation is the publisher.
func TestEveryTrackCrosses(t *testing.T) {
	t.Parallel()
	s, ctx, here, there := livekittest.Share(t), within(t), newMediaNode(t), newMediaNode(t)
	join := func(cluster string, n mediaNode) *bridge.Session {
		f, local := startCluster(t, cluster, n, serverAt(s, "server"))
		x, err := f.Host(local).Join(ctx, bridge.JoinRequest{Room: "room", Create: &bridge.Spec{}, Name: cluster, Dialect: "k3k"})
		must(t, err)
		return x
	}
	ann, ben := join("here", here), join("there", there)
	want := map[string]protocol.TrackSource{
		"voice": protocol.TrackSource_MICROPHONE, "second": protocol.TrackSource_MICROPHONE, "background": protocol.TrackSource_UNKNOWN,
	}
	sent := map[string]bridge.Publication{}
	for name, src := range want {
		description := describeTrack(&protocol.TrackInfo{Name: name, Source: src})
		sent[name] = bridge.Publication{ID: here.publish(ctx, false).id, Audio: bridge.Live, AudioDescription: description}
		must(t, ann.Do(ctx, bridge.Publish{Publication: sent[name]}))
	}
	got := map[string]bridge.Publication{}
	read := func() {
		events, err := ben.Drain(ctx)
		must(t, err)
		for _, e := range events {
			switch e := e.(type) {
			case bridge.Published:
				got[e.Pub.AudioName] = e.Pub
			case bridge.PublicationChanged:
				got[e.Pub.AudioName] = e.Pub
			}
		}
	}
	hears := func(name string) {
		v := there.watch(ctx, got[name].ID)
		until(ctx, t, "the audio of "+name, func() bool { return v.pc.Stats()[got[name].ID.String()+"/audio"].Packets > 3 })
	}
	until(ctx, t, "all tracks", func() bool {
		read()
		return maps.EqualFunc(got, want, func(p bridge.Publication, src protocol.TrackSource) bool {
			return readDescription(p, bridge.Audio).GetSource() == src
		})
	})
	for name := range want {
		hears(name)
	}

	again, before := sent["voice"], got["voice"].TrackID(bridge.Audio)
	again.AudioSerial++
	must(t, ann.Do(ctx, bridge.Publish{Publication: again}))
	until(ctx, t, "a new track", func() bool {
		read()
		return got["voice"].TrackID(bridge.Audio) != before
	})
	hears("voice")
}
