package livekit

import (
	"cmp"
	"context"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// trackCodecs names the codecs in which a track is available.
type trackCodecs struct{ primary, backup string }

func codecsOf(pub bridge.Publication, t bridge.Track) trackCodecs {
	return trackCodecs{pub.Codec(t).Name, [2]string{pub.AudioBackup, pub.VideoBackup}[t]}
}

// onUnplayable sends a subscriber a subscription error and ends the subscription, as a LiveKit server does.
func (ms *membership) onUnplayable(ctx context.Context, e bridge.Unplayable) error {
	if !e.Own && e.Why == bridge.UnsupportedCodec {
		failed := &livekit.SubscriptionResponse{TrackSid: api.TrackSID(e.ID, e.Track), Err: livekit.SubscriptionError_SE_CODEC_UNSUPPORTED}
		if err := ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_SubscriptionResponse{SubscriptionResponse: failed}}); err != nil {
			return err
		}
		return ms.down.dropFailed(ctx, e)
	}
	return nil
}

// dropFailed removes a track that the client cannot decode from its SDP.
func (d *downlink) dropFailed(ctx context.Context, e bridge.Unplayable) error {
	sid := api.TrackSID(e.ID, e.Track)
	at, sent := d.bySID[sid]
	if !sent || d.membership.members[at.pub.Owner] == nil {
		return nil
	}
	for _, pub := range d.membership.members[at.pub.Owner].pubs { // at.pub may be outdated
		if pub.ID == e.ID {
			codecs := codecsOf(pub, e.Track)
			d.failed[sid] = trackCodecs{cmp.Or(codecs.primary, e.Codec), codecs.backup}
			return d.reconcile(ctx, pub)
		}
	}
	return nil
}

// retryFailed permits a new subscription to the tracks of a publication that have ended or changed their codecs.
func (d *downlink) retryFailed(pub bridge.Publication) {
	if len(d.failed) == 0 {
		return
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		sid, now := api.TrackSID(pub.ID, t), codecsOf(pub, t)
		if was := d.failed[sid]; pub.State(t) == bridge.Absent || now.primary != "" && now != was {
			delete(d.failed, sid)
		}
	}
}
