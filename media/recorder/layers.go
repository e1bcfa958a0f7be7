package recorder

import (
	"context"
	"image"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/scene"
)

// needsOnlyTiles reports whether the cameras of a recording are needed only for a composition of the default size.
func (s *Service) needsOnlyTiles(r recording.Request) bool {
	return r.Scope == recording.Room && r.Encoding.Width == 0 && r.Encoding.Height == 0 && s.findFFmpeg() != ""
}

// planTiles returns the size at which the result will show the cameras, except for those of large. A zero size stands for
// the best layer.
func (f *follower) planTiles() (size image.Point, large []bridge.ParticipantID) {
	if !f.fitsTiles {
		return image.Point{}, nil
	}
	return f.forecast.PlanTiles(scene.Layout(f.req.Layout), f.pubs)
}

// fitLayer selects each consumer's layer of a publication, and returns the RID of the highest one.
func (f *follower) fitLayer(pub bridge.Publication, tile image.Point) (rid string) {
	highest := -1
	for _, c := range f.listConsumers() {
		rid := c.Fit(pub.ID, tile)
		i := slices.IndexFunc(pub.Layers, func(l bridge.Layer) bool { return l.RID == rid })
		switch {
		case i >= 0:
		case c == consumer(f.picture) && !f.showsVideo(pub.ID):
			i = 0
		default:
			i = len(pub.Layers) - 1
		}
		highest = max(highest, i)
	}
	switch {
	case len(pub.Layers) == 0 || f.trackState(pub, bridge.Video) == bridge.Absent:
		return ""
	case highest < 0:
		highest = len(pub.Layers) - 1
	}
	return pub.Layers[highest].RID
}

// requestLayers subscribes to the needed layer of each video. It runs in every pass of the loop, so it follows the layers' sizes.
func (f *follower) requestLayers(ctx context.Context) {
	size, large := f.planTiles()
	layers := make(map[bridge.PublicationID]string, len(f.pubs))
	for id, pub := range f.pubs {
		tile := size
		if pub.Source == bridge.Screen || slices.Contains(large, pub.Owner) {
			tile = image.Point{}
		}
		layers[id] = f.fitLayer(pub, tile)
	}
	f.subscriptions.Update(ctx, f.session.Link, layers)
}
