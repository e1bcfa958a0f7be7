package media

import "dragoman/media/forward"

// applyStills sets whether the subscription gets only stills. The allocator treats it as paused.
func (snd *sender) applyStills() {
	w := &snd.sub.Wish
	snd.stills = snd.kind == video && w.Stills && !w.NoMore
	w.NoMore = w.NoMore || snd.stills
}

// reportDemand records the layer and the bitrate that the subscription needs from the publisher.
func (snd *sender) reportDemand() {
	rid, budget := snd.sub.Wish.RID, snd.sub.Budget()
	switch {
	case snd.stills:
		if budget = forward.StillsOnly; len(snd.sub.Layers) > 0 {
			rid = snd.sub.Layers[0].RID
		}
	case snd.sub.Wish.NoMore:
		budget = forward.Unwatched
	}
	snd.down.SetDemand(rid)
	snd.down.SetBudget(budget)
}

// neededRID returns the stream that the subscription's video or stills come from, or false if there is none.
func (snd *sender) neededRID() (rid string, ok bool) {
	switch {
	case !snd.stills || len(snd.sub.Layers) == 0:
		return snd.target()
	case snd.spatial.layers > 0:
		return snd.spatial.rid, true
	}
	return snd.sub.Layers[0].RID, true
}

// allocateLayers implements flowOwner. It only sends stills, because the receiving node chooses the layers.
func (r *Relay) allocateLayers(now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.sending {
		if s.stills {
			s.track.SendStills(s.down, now)
		}
	}
}
