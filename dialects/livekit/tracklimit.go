package livekit

import (
	"context"
	"maps"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// highestMaxTracks is the highest valid Config.MaxTracks. The mids of more tracks exceed the length of an SDP line.
const highestMaxTracks = 1500

// sdpBytes is a track's share of a client's largest frame, sync_state, which holds an offer and its answer.
var sdpBytes = [2]int{bridge.Audio: 2 << 10, bridge.Video: 7 << 10}

// exceededLimit returns the key of the limit that these numbers of tracks exceed, or "".
func (d *downlink) exceededLimit(n [2]int) string {
	switch {
	case n[bridge.Audio]+n[bridge.Video] > d.membership.handler.server.cfg.MaxTracks:
		return "dialects.livekit.max_tracks"
	case int64(n[bridge.Audio]*sdpBytes[bridge.Audio]+n[bridge.Video]*sdpBytes[bridge.Video]) > d.conn().Limits().Read*7/8:
		return "limits.frame"
	}
	return ""
}

// applyTrackLimit returns those of the wanted tracks that fit into the client's limit. Audio displaces video.
func (d *downlink) applyTrackLimit(ctx context.Context, pub bridge.Publication, want [2]bool) ([2]bool, error) {
	var added [2]int
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		sid := api.TrackSID(pub, t)
		if !want[t] || d.sent[pub.ID][t] {
			delete(d.omitted, sid)
			continue
		}
		added[t]++
		exceeded := func() string { return d.exceededLimit([2]int{d.count[0] + added[0], d.count[1] + added[1]}) }
		if key := exceeded(); key != "" && t == bridge.Audio {
			if err := d.displaceVideo(ctx, key); err != nil {
				return want, err
			}
		}
		key := exceeded()
		if key == "" {
			delete(d.omitted, sid)
			continue
		}
		want[t], added[t] = false, 0
		if err := d.omit(sid, key); err != nil {
			return want, err
		}
	}
	return want, nil
}

// displaceVideo stops sending one video track, a camera if possible.
func (d *downlink) displaceVideo(ctx context.Context, key string) error {
	var victim *bridge.Publication
	for _, at := range d.bySID {
		if at.track == bridge.Video && (victim == nil || victim.Source == bridge.Screen) {
			victim = &at.pub
		}
	}
	if victim == nil {
		return nil
	}
	if err := d.sendTracks(ctx, *victim, [2]bool{bridge.Audio: d.sent[victim.ID][bridge.Audio]}); err != nil {
		return err
	}
	return d.omit(api.TrackSID(*victim, bridge.Video), key)
}

// omit records that a wanted track is not sent, and notifies the client once.
func (d *downlink) omit(sid, key string) error {
	if d.omitted[sid] {
		return nil
	}
	if len(d.omitted) == 0 {
		d.log().Info("tracks omitted: the client has reached its track limit", "limit", key)
	}
	d.omitted[sid] = true
	if n := d.conn().Env.Counts; n != nil {
		n.TracksOmitted.Add(1)
	}
	return d.membership.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_SubscriptionResponse{
		SubscriptionResponse: &livekit.SubscriptionResponse{TrackSid: sid},
	}})
}

// refill sends omitted tracks for which there is room again.
func (d *downlink) refill(ctx context.Context) error {
	if len(d.omitted) == 0 || d.exceededLimit([2]int{d.count[0] + 1, d.count[1]}) != "" {
		return nil
	}
	var pubs []bridge.Publication
	present := map[string]bool{}
	for _, m := range d.membership.members.All() {
		for _, pub := range m.pubs {
			if audio, video := api.TrackSID(pub, bridge.Audio), api.TrackSID(pub, bridge.Video); d.omitted[audio] || d.omitted[video] {
				present[audio], present[video], pubs = true, true, append(pubs, pub)
			}
		}
	}
	maps.DeleteFunc(d.omitted, func(sid string, _ bool) bool { return !present[sid] })
	for _, pub := range pubs {
		if err := d.reconcile(ctx, pub); err != nil {
			return err
		}
	}
	return nil
}
