package recorder

import (
	"image"
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

func TestTileSizes(t *testing.T) {
	f := &follower{fitsTiles: true, pubs: map[bridge.PublicationID]bridge.Publication{}}
	add := func(source bridge.Source) bridge.ParticipantID {
		pub := bridge.Publication{ID: bridge.NewPublicationID(), Owner: bridge.NewParticipantID(), Source: source, Video: bridge.Live}
		f.pubs[pub.ID] = pub
		return pub.Owner
	}
	want := func(size image.Point, large ...bridge.ParticipantID) {
		t.Helper()
		if got, except := f.planTiles(); got != size || !slices.Equal(except, large) {
			t.Errorf("%v except for %v, want %v except for %v", got, except, size, large)
		}
	}
	first := add(bridge.Camera)
	want(image.Pt(1280, 720))
	for range 4 {
		add(bridge.Camera)
	}
	want(image.Pt(422, 234))
	f.req.Layout = recording.Speaker
	want(image.Point{})
	f.noteSpeaker(first)
	want(image.Pt(256, 144), first)
	add(bridge.Screen)
	want(image.Pt(256, 144))
	f.fitsTiles = false
	want(image.Point{})
}
