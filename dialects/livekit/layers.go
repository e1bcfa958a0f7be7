package livekit

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// layers returns a video track's simulcast or spatial layers, lowest first, with their announced sizes. It returns
// nil if there is only one.
func (t *track) layers() (all []bridge.Layer) {
	sizes := slices.SortedFunc(slices.Values(t.info.Layers), func(a, b *livekit.VideoLayer) int { return cmp.Compare(a.Width, b.Width) }) //nolint:staticcheck // clients announce layers in this field
	rids := t.rids
	if mime := strings.ToLower(t.info.GetMimeType()); len(rids) == 0 && (mime == "video/vp9" || mime == "video/av1") {
		rids = ridsByQuality[:min(len(sizes), len(ridsByQuality))] // SVC: the engine gives spatial layers these names
	}
	if len(rids) < 2 {
		return nil
	}
	for i, rid := range rids {
		l := bridge.Layer{RID: rid}
		if len(sizes) == len(rids) {
			l.Width, l.Height = int(sizes[i].Width), int(sizes[i].Height)
		}
		all = append(all, l)
	}
	return all
}

// onTrackSettings stores the client's preferred quality for tracks, and applies it.
func (ms *membership) onTrackSettings(_ context.Context, q *livekit.UpdateTrackSettings) error {
	look := &livekit.UpdateTrackSettings{Disabled: q.GetDisabled(), Quality: q.GetQuality(), Width: q.GetWidth(), Height: q.GetHeight()}
	if err := ms.handler.reportFailure(storePreference(ms, ms.down.settings, q.GetTrackSids(), look)); err != nil {
		return err
	}
	for _, sid := range q.GetTrackSids() {
		if at, sent := ms.down.bySID[sid]; sent {
			if err := ms.down.selectLayer(at.pub); err != nil {
				return err
			}
		}
	}
	return nil
}

// selectLayer makes the engine send the layer that the client wants, or pause the track.
func (d *downlink) selectLayer(pub bridge.Publication) error {
	if d.sent[pub.ID] == [2]bool{} {
		return nil
	}
	video, audio := api.TrackSID(pub, bridge.Video), api.TrackSID(pub, bridge.Audio)
	look := d.settings[video]
	w := bridge.LayerWish{NoMore: look.GetDisabled() || d.fresh[video], Silent: d.settings[audio].GetDisabled() || d.fresh[audio]}
	if look != nil && len(pub.Layers) > 0 {
		w.RID = layerFor(look, pub)
	}
	for _, kind := range []bridge.Track{bridge.Audio, bridge.Video} {
		if state := pub.State(kind); d.membership.handler.isGoSDK() && (state == bridge.Muted || state == bridge.ForceMuted) {
			w.Announce[kind] = codecName(kind, api.TrackInfo(pub, kind).GetMimeType()) // Pion reports a track at its first packet
		}
	}
	return d.peer.Prefer(pub.ID, w)
}

// reselectLayer selects the layer again if the layers or mute states of a sent publication have changed.
func (d *downlink) reselectLayer(pub bridge.Publication) {
	at, sent := d.bySID[api.TrackSID(pub, bridge.Video)]
	if !sent {
		at, sent = d.bySID[api.TrackSID(pub, bridge.Audio)]
	}
	if !sent || slices.Equal(at.pub.Layers, pub.Layers) && at.pub.Audio == pub.Audio && at.pub.Video == pub.Video {
		return
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		if d.sent[pub.ID][t] {
			d.bySID[api.TrackSID(pub, t)] = trackRef{pub, t}
		}
	}
	if err := d.selectLayer(pub); err != nil {
		d.log().Debug("could not select a simulcast layer", "publication", pub.ID, "err", err) // the publication has just ended
	}
}

// layerFor returns the lowest layer with at least 90 % of the requested height, or else the highest. If sizes are
// unknown or not requested, it selects by quality (PROTOCOL.md 10).
func layerFor(q *livekit.UpdateTrackSettings, pub bridge.Publication) string {
	layers := pub.Layers
	best := layers[len(layers)-1]
	if q.GetWidth() == 0 || best.Height == 0 {
		return layerOfQuality(q.GetQuality(), pub)
	}
	for _, l := range layers {
		if l.Height*10 >= int(q.GetHeight())*9 {
			return l.RID
		}
	}
	return best.RID
}

// layerOfQuality returns the lowest layer that is announced with at least the given quality, or else the highest.
// Publishers choose the labels: livekit-client calls two layers LOW and MEDIUM.
func layerOfQuality(want livekit.VideoQuality, pub bridge.Publication) string {
	var announced []*livekit.VideoLayer
	if codecs := api.TrackInfo(pub, bridge.Video).GetCodecs(); len(codecs) > 0 {
		announced = codecs[0].GetLayers()
	}
	for n, l := range pub.Layers {
		quality := api.LayerQuality(n, len(pub.Layers))
		if len(announced) == len(pub.Layers) {
			quality = announced[n].GetQuality()
		}
		if quality >= want {
			return l.RID
		}
	}
	return pub.Layers[len(pub.Layers)-1].RID
}

// reportSubscriptionFailure notifies the client of the wanted tracks that cannot be sent to it.
func (d *downlink) reportSubscriptionFailure(pub bridge.Publication, want [2]bool, cause error) error {
	if code := bridge.CodeOf(cause); code == bridge.NotFound || code == bridge.Forbidden {
		return nil // the publication or the permission has just ended, and an event reports that
	}
	d.log().Info("subscription failed", "publication", pub.ID, "err", cause)
	for track, had := range d.sent[pub.ID] {
		if had || !want[track] {
			continue
		}
		err := d.membership.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_SubscriptionResponse{
			SubscriptionResponse: &livekit.SubscriptionResponse{TrackSid: api.TrackSID(pub, bridge.Track(track))},
		}})
		if err != nil {
			return err
		}
	}
	return nil
}
