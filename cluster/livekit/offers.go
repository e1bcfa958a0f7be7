package livekit

import (
	"cmp"
	"slices"

	"github.com/livekit/protocol/livekit"

	"dragoman/media/forward"
)

// offersOf returns the layers of a track, lowest first; one without a name of what has no
// others.
func offersOf(info *livekit.TrackInfo) (all []forward.Offer) {
	if info == nil {
		return nil
	}
	var layers []*livekit.VideoLayer
	if len(info.Codecs) > 0 {
		layers = slices.Clone(info.Codecs[0].Layers)
	}
	if len(layers) == 0 {
		layers = slices.Clone(info.Layers) //nolint:staticcheck // older servers tell no others
	}
	slices.SortFunc(layers, func(a, b *livekit.VideoLayer) int { return int(a.Quality) - int(b.Quality) })
	for _, l := range layers {
		if rid := rids()[l.Quality]; rid != "" {
			all = append(all, forward.Offer{RID: rid, Width: int(l.Width), Height: int(l.Height), Bitrate: bitrateOf(l)})
		}
	}
	if len(all) < 2 {
		return []forward.Offer{{Width: int(info.Width), Height: int(info.Height)}}
	}
	return all
}

// bitrateOf returns what a layer costs, in bit/s. A viewer whose bandwidth is known is given no
// layer of unknown cost, so what is not told is guessed as browsers send it: two bits a second
// for each pixel, of 180, 360 or 720 lines where the size is not told either.
func bitrateOf(l *livekit.VideoLayer) int {
	usual := 320 * 180 << (2 * l.Quality)
	return cmp.Or(int(l.Bitrate), 2*int(l.Width)*int(l.Height), 2*usual)
}
