package media

import (
	"cmp"

	"dragoman/media/forward"
)

// applyStills sets whether the subscription gets only stills. The allocator treats it as paused.
func (snd *sender) applyStills() {
	w := &snd.sub.Wish
	snd.stills = snd.kind == video && w.Stills && !w.NoMore
	w.NoMore = w.NoMore || snd.stills
}

// reportDemand records the layer and the bitrate that the subscription needs from the publisher.
func (snd *sender) reportDemand() {
	rid := snd.sub.Wish.RID
	if snd.stills && len(snd.sub.Layers) > 0 {
		rid = snd.sub.Layers[0].RID
	}
	snd.down.SetDemand(rid, snd.sub.Wish.NoMore && !snd.stills)
	var share forward.Share
	if !snd.sub.Wish.NoMore {
		share.Fair = cmp.Or(snd.sub.Budget(), forward.Unlimited)
		share.Granted = share.Fair
	}
	snd.down.SetShare(share)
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
