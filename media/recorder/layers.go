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

// fitLayer selects the layer of a publication that is captured, and returns its RID.
func (f *follower) fitLayer(pub bridge.Publication, tile image.Point) (rid string) {
	if f.capture != nil {
		rid = f.capture.Fit(pub.ID, tile)
	}
	switch {
	case len(pub.Layers) == 0 || f.trackState(pub, bridge.Video) == bridge.Absent:
		return ""
	case slices.ContainsFunc(pub.Layers, func(l bridge.Layer) bool { return l.RID == rid }):
		return rid
	}
	return pub.Layers[len(pub.Layers)-1].RID
}

// requestLayers subscribes to the captured layer of each video, so that publishers with dynacast send it. It runs in every
// pass of the loop, so it follows the layers' sizes and repeats a failed command.
func (f *follower) requestLayers() {
	ctx, cancel := context.WithTimeout(f.ctx, roomTimeout)
	defer cancel()
	for id := range f.wanted {
		if _, ok := f.pubs[id]; !ok && f.session.Do(ctx, bridge.Unsubscribe{ID: id}) == nil {
			delete(f.wanted, id)
		}
	}
	size, large := f.planTiles()
	for id, pub := range f.pubs {
		tile := size
		if pub.Source == bridge.Screen || slices.Contains(large, pub.Owner) {
			tile = image.Point{}
		}
		layer := f.fitLayer(pub, tile)
		if old, ok := f.wanted[id]; (!ok || old != layer) && f.session.Do(ctx, bridge.Want{ID: id, Layer: layer}) == nil {
			f.wanted[id] = layer
		}
	}
}
