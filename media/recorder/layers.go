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

// layerRequest is a Want or an Unsubscribe.
type layerRequest struct {
	bridge.Want
	ends bool
}

// requestLayers subscribes to the needed layer of each video, so that publishers with dynacast send it. It runs in every pass of
// the loop, so it follows the layers' sizes and repeats a failed command. A goroutine sends the commands, because a distant room
// must not delay the next objection.
func (f *follower) requestLayers(ctx context.Context) {
	var requests []layerRequest
	for id := range f.wanted {
		if _, ok := f.pubs[id]; !ok {
			requests = append(requests, layerRequest{Want: bridge.Want{ID: id}, ends: true})
		}
	}
	size, large := f.planTiles()
	for id, pub := range f.pubs {
		tile := size
		if pub.Source == bridge.Screen || slices.Contains(large, pub.Owner) {
			tile = image.Point{}
		}
		layer := f.fitLayer(pub, tile)
		if old, ok := f.wanted[id]; !ok || old != layer {
			requests = append(requests, layerRequest{Want: bridge.Want{ID: id, Layer: layer}})
		}
	}
	if len(requests) > 0 && f.layerRequests == nil {
		results := make(chan []layerRequest, 1)
		f.layerRequests = results
		f.sender.Go(func() { results <- sendLayerRequests(ctx, f.session.Link, requests) })
	}
}

// sendLayerRequests returns the requests that have succeeded.
func sendLayerRequests(ctx context.Context, room bridge.Link, requests []layerRequest) (done []layerRequest) {
	ctx, cancel := context.WithTimeout(ctx, roomTimeout)
	defer cancel()
	for _, r := range requests {
		var command bridge.Command = r.Want
		if r.ends {
			command = bridge.Unsubscribe{ID: r.ID}
		}
		if room.Do(ctx, command) == nil {
			done = append(done, r)
		}
	}
	if len(done) < len(requests) {
		bridge.Sleep(ctx, rescueInterval) // the next pass repeats the others
	}
	return done
}

func (f *follower) noteLayers(done []layerRequest) {
	f.layerRequests = nil
	for _, r := range done {
		if f.wanted[r.ID] = r.Layer; r.ends {
			delete(f.wanted, r.ID)
		}
	}
}
