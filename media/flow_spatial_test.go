package media

import (
	"testing"
	"time"

	"dragoman/media/forward"
	"dragoman/media/layer"
)

func TestSpatialLayerFollowsWishAndBandwidth(t *testing.T) {
	choices := []forward.Choice{{RID: "a", Spatial: 1, Bitrate: 100_000}, {RID: "a", Spatial: 2, Bitrate: 500_000}}
	for _, tt := range []struct {
		wish string
		bps  int
		want uint8
	}{{"", 1e6, 0}, {"f", 1e6, 0}, {"h", 1e6, 2}, {"q", 1e6, 1}, {"", 200_000, 1}} {
		snd := &sender{sub: layer.Subscription{Layers: []layer.Layer{{Bitrate: choices[0].Bitrate}, {Bitrate: choices[1].Bitrate}}}}
		snd.sub.Wish.RID = tt.wish
		snd.applySpatial(choices)
		layer.Allocate(time.Second, layer.Budget{Estimate: tt.bps}, []*layer.Subscription{&snd.sub})
		if rid, _ := snd.target(); rid != "a" || snd.limit().Spatial != tt.want {
			t.Errorf("%+v: stream %q with %+v", tt, rid, snd.limit())
		}
	}
}
