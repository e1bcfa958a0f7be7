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

// updateAudio prepares audio for an allocation, and returns its bitrate.
func (t *uplinkTrack) updateAudio(now int64) int {
	t.sub.Audio, t.sub.Wish.Silent = true, t.streams[0].outlet.paused.Load()
	t.choices = t.updateLayers(t.choices, now)
	if len(t.sub.Layers) == 0 {
		return 0
	}
	l := &t.sub.Layers[0]
	l.Bitrate += min(l.Bitrate, audioHeaders)
	return l.Bitrate
}

// updateVideo prepares video for an allocation. The bitrate of a simulcast layer includes those below it.
func (t *uplinkTrack) updateVideo(now int64) {
	sub := &t.sub
	sub.Floor, sub.Wish.NoMore, sub.Priority = t.track.Floor(), !t.track.Open(), linkPriority(t.streams[0].outlet.pub, now)
	if t.streams[0].Screen {
		sub.Priority = layer.Screen
	}
	t.choices = t.updateLayers(t.choices, now)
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
	t.addResumeMargin()
}

// addResumeMargin raises the cost of a paused camera whose publisher exceeds its share. The allocator would otherwise take
// the dip after each still's key frame for a slower publisher, and resume the video. A speaker is worth that risk.
func (t *uplinkTrack) addResumeMargin() {
	const margin = 1.3
	_, granted := t.sub.Shares()
	isPausedCamera := t.sub.Starved() && t.sub.Priority == layer.Camera
	if !isPausedCamera || t.sub.Floor == 0 || granted == 0 || len(t.sub.Layers) == 0 {
		return
	}
	if l := &t.sub.Layers[0]; l.Bitrate > granted {
		l.Bitrate = int(margin * float64(max(l.Bitrate, l.Bursts.Mean)))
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
	var share forward.Share
	share.Fair, share.Granted = t.sub.Shares()
	sent := t.carriers[:t.sub.Target()+1]
	for _, s := range t.streams {
		down, rid := s.outlet.down, s.outlet.cfg.RID
		urgent := down.SetShare(share)
		if urgent {
			notifyPublisher(t.track)
		}
		if needed, ok := t.neededRID(); ok && rid == "" {
			rid = needed
		}
		down.SetPace(pace, int64(tick))
		down.PaceSlides(t.slideRate(s, sent))
		down.SetLimit(t.limit(), now)
		s.outlet.selectLayer(rid, !slices.Contains(sent, s))
		stillRate := 0
		if s == t.lowest {
			stillRate = t.sub.StillRate()
		}
		t.track.Still(down, stillRate, now)
	}
}

// slideRate returns a stream's part of a paced screen's bitrate. Each layer gets twice as much as the one below it.
func (t *uplinkTrack) slideRate(s *uplinkStream, sent []*uplinkStream) int {
	i := slices.Index(sent, s)
	if i < 0 || len(t.streams) == 1 {
		return t.sub.PaceRate()
	}
	return t.sub.PaceRate() << i / (1<<len(sent) - 1)
}

// sendAsRequested undoes applyBudget.
func (t *uplinkTrack) sendAsRequested(now int64) {
	t.sub = layer.Subscription{}
	for _, s := range t.streams {
		down := s.outlet.down
		down.SetShare(forward.Share{})
		down.SetPace(0, int64(tick))
		down.PaceSlides(0)
		down.SetLimit(forward.Limit{}, now)
		t.track.Still(down, 0, now)
		s.outlet.selectLayer(s.outlet.cfg.RID, false)
	}
}
