package media

import (
	"dragoman/bridge"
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
	kind := snd.flow.viewer.kind
	share := forward.Share{Many: kind == bridge.Service} // a hidden participant may be a federated site
	if snd.up && !snd.missed && kind != bridge.Recorder {
		share.Fair, share.Granted = snd.sub.Shares()
	}
	if snd.down.SetShare(share) {
		notifyPublisher(snd.track)
	}
}

// notifyPublisher sends a track's limits to its publisher, or its audience to the publisher's node, at the next tick.
func notifyPublisher(t *forward.Track) {
	if s := t.Source(); s != nil {
		if in, ok := s.Upstream().(*receiver); ok {
			in.flow.requestReport()
		}
	}
}

// neededRID returns the stream that the subscription's video or stills come from, or false if there is none.
func (snd *sender) neededRID() (rid string, ok bool) {
	switch {
	case !snd.stills && !snd.sub.Starved() || len(snd.sub.Layers) == 0:
		return snd.target()
	case snd.spatial.layers > 0:
		return snd.spatial.rid, true
	}
	return snd.sub.Layers[0].RID, true
}
