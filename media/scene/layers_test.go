package scene

import (
	"image"
	"slices"
	"testing"

	"dragoman/bridge"
)

func TestTileSizes(t *testing.T) {
	f, layout, pubs := Forecast{}, Grid, map[bridge.PublicationID]bridge.Publication{}
	add := func(source bridge.Source) bridge.ParticipantID {
		pub := bridge.Publication{ID: bridge.NewPublicationID(), Owner: bridge.NewParticipantID(), Source: source, Video: bridge.Live}
		pubs[pub.ID] = pub
		return pub.Owner
	}
	want := func(size image.Point, large ...bridge.ParticipantID) {
		t.Helper()
		if got, except := f.PlanTiles(layout, pubs); got != size || !slices.Equal(except, large) {
			t.Errorf("%v except for %v, want %v except for %v", got, except, size, large)
		}
	}
	first := add(bridge.Camera)
	want(image.Pt(1280, 720))
	for range 4 {
		add(bridge.Camera)
	}
	want(image.Pt(422, 234))
	layout = Speaker
	want(image.Point{})
	f.NoteSpeaker(first)
	want(image.Pt(256, 144), first)
	add(bridge.Screen)
	want(image.Pt(256, 144))
}
