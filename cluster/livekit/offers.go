package livekit

import (
	"cmp"
	"slices"

	"github.com/livekit/protocol/livekit"

	"dragoman/media/forward"
)

// offersOf returns a track's layers, lowest first. A track without simulcast has one layer with an empty RID.
func offersOf(info *livekit.TrackInfo) (all []forward.Offer) {
	if info == nil {
		return nil
	}
	var layers []*livekit.VideoLayer
	if len(info.Codecs) > 0 {
		layers = slices.Clone(info.Codecs[0].Layers)
	}
	if len(layers) == 0 {
		layers = slices.Clone(info.Layers) //nolint:staticcheck // older servers send only this field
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

// bitrateOf returns a layer's bitrate in bit/s. A subscriber with a bandwidth estimate gets no layer of unknown
// bitrate, so a missing value is estimated from typical browsers: 2 bit/s per pixel, assuming 180p, 360p or 720p
// if the size is also missing.
func bitrateOf(l *livekit.VideoLayer) int {
	usual := 320 * 180 << (2 * l.Quality)
	return cmp.Or(int(l.Bitrate), 2*int(l.Width)*int(l.Height), 2*usual)
}
