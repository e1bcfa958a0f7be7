package media

import (
	"slices"

	"dragoman/media/forward"
	"dragoman/media/layer"
)

// uplinkTrack is one subscription in the budget of an Uplink, whose mu guards it. With simulcast, the layers below the
// allocated one are sent too, as by a browser, because the server's viewers choose among them.
type uplinkTrack struct {
	sender       // has no flow and no Down
	streams      []*uplinkStream
	carriers     []*uplinkStream // of each of sub.Layers
	lowest       *uplinkStream   // the first of carriers, or nil
	choices      []forward.Choice
	keyRequestAt int64
}

// updateVideo prepares video for an allocation. The bitrate of a simulcast layer includes those below it.
func (t *uplinkTrack) updateVideo(now int64) {
	sub := &t.sub
	sub.Floor, sub.Wish.NoMore, sub.Priority = t.track.Floor(), !t.track.Open(), linkPriority(t.streams[0].outlet.pub, now)
	if t.streams[0].Screen {
		sub.Priority = layer.Screen
	}
	t.choices = t.updateLayers(t.choices, now)
	sub.Backlog = 0
	for _, s := range t.streams {
		sub.Backlog += s.outlet.down.Backlog()
	}
	all := sub.Layers
	sub.Layers, t.carriers, t.lowest = all[:0], t.carriers[:0], nil
	for i, l := range all {
		s := t.findCarrier(t.choices[i].RID)
		if s == nil {
			continue
		}
		if t.lowest == nil {
			t.lowest = s
		}
		if s != t.lowest {
			below := sub.Layers[len(sub.Layers)-1]
			l.Bitrate += below.Bitrate
			l.Bursts.Mean += below.Bursts.Mean
			l.Bursts.Frame += below.Bursts.Frame
		}
		sub.Layers, t.carriers = append(sub.Layers, l), append(t.carriers, s)
	}
}

// findCarrier returns the stream on which the server wants a layer, or nil. A publisher's second, low encoding can
// replace its main one.
func (t *uplinkTrack) findCarrier(rid string) *uplinkStream {
	for _, s := range t.streams {
		own := s.outlet.cfg.RID
		carries := own == rid || own == "" && rid == forward.SpareRID
		if carries && !s.outlet.paused.Load() {
			return s
		}
	}
	return nil
}

// applyBudget applies the allocation. pace is the bitrate for forward.Down.SetPace.
func (t *uplinkTrack) applyBudget(pace int, now int64) {
	sent := t.carriers[:t.sub.Target()+1]
	for _, s := range t.streams {
		down, rid := s.outlet.down, s.outlet.cfg.RID
		if needed, ok := t.neededRID(); ok && rid == "" {
			rid = needed
		}
		t.limitLinkVideo(down, pace, t.slideRate(s, sent), now)
		s.outlet.selectLayer(rid, !slices.Contains(sent, s))
		stillRate := 0
		if s == t.lowest {
			stillRate = t.sub.StillRate()
		}
		t.track.Still(down, stillRate, now)
	}
}

// slideRate returns a stream's part of the bitrate of paced video. Each layer gets twice as much as the one below it.
// A camera's layer also gets at least its part of the bitrate, because the lower layers do not use all of theirs.
func (t *uplinkTrack) slideRate(s *uplinkStream, sent []*uplinkStream) int {
	i := slices.Index(sent, s)
	if i < 0 || len(t.streams) == 1 {
		return t.sub.PaceRate()
	}
	rate, total := t.sub.PaceRate()<<i/(1<<len(sent)-1), t.sub.Layers[len(sent)-1].Bitrate
	if i == 0 || total == 0 || t.sub.Priority == layer.Screen {
		return rate
	}
	part := float64(t.sub.Layers[i].Bitrate-t.sub.Layers[i-1].Bitrate) / float64(total)
	return max(rate, int(part*float64(t.sub.PaceRate())))
}

// sendAsRequested undoes applyBudget.
func (t *uplinkTrack) sendAsRequested(now int64) {
	for _, s := range t.streams {
		t.freeLinkVideo(s.outlet.down, now)
		t.track.Still(s.outlet.down, 0, now)
		s.outlet.selectLayer(s.outlet.cfg.RID, false)
	}
}
