package media

import (
	"slices"

	"dragoman/media/forward"
)

// spatialRIDs name the spatial layers of an SVC stream, lowest first, so that wishes and the allocator treat them
// as simulcast layers.
var spatialRIDs = [...]string{"q", "h", "f"}

// spatial is the state of a subscription to a stream with spatial layers.
type spatial struct {
	layers int    // 0: the track has no spatial layers
	rid    string // of the stream
	wished uint8  // number of layers that the client wants at most; 0: all
}

// applySpatial names the subscription's layers if they are spatial, and limits its wish to those that exist.
func (snd *sender) applySpatial(choices []forward.Choice) {
	snd.spatial = spatial{}
	if len(choices) == 0 || choices[0].Spatial == 0 {
		return
	}
	snd.spatial = spatial{layers: len(choices), rid: choices[0].RID}
	for i := range snd.sub.Layers {
		snd.sub.Layers[i].RID = spatialRIDs[i]
	}
	at := slices.Index(spatialRIDs[:len(spatialRIDs)-1], snd.sub.Wish.RID)
	if snd.spatial.wished = uint8(at + 1); at < 0 || at >= len(choices) {
		snd.sub.Wish.RID = ""
	}
}

// target returns the rid of the stream that the allocator chose, or false if it chose none.
func (snd *sender) target() (rid string, ok bool) {
	switch at := snd.sub.Target(); {
	case at < 0:
		return "", false
	case snd.spatial.layers > 0:
		return snd.spatial.rid, true
	default:
		return snd.sub.Layers[at].RID, true
	}
}

// limit returns the spatial and temporal layers that the allocator chose. The highest spatial layer sets no limit,
// so that a layer which the publisher adds needs no key frame.
func (snd *sender) limit() forward.Limit {
	m := forward.Limit{Spatial: snd.spatial.wished, Temporal: uint8(snd.sub.TemporalLayers())}
	if n := max(snd.sub.Target(), 0) + 1; n < snd.spatial.layers {
		m.Spatial = uint8(n)
	}
	return m
}
