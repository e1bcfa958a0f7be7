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
	pub := ms.findPublication(e.ID)
	if e.Own || e.Why != bridge.UnsupportedCodec || pub.State(e.Track) == bridge.Absent {
		return nil
	}
	sid, codecs := api.TrackSID(pub, e.Track), codecsOf(pub, e.Track)
	err := ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_SubscriptionResponse{
		SubscriptionResponse: &livekit.SubscriptionResponse{TrackSid: sid, Err: livekit.SubscriptionError_SE_CODEC_UNSUPPORTED},
	}})
	if err != nil || !ms.down.sent[pub.ID][e.Track] {
		return err
	}
	ms.down.failed[sid] = trackCodecs{cmp.Or(codecs.primary, e.Codec), codecs.backup}
	return ms.down.reconcile(ctx, pub)
}

// retryFailed permits a new subscription to the tracks of a publication that have changed their codecs.
func (d *downlink) retryFailed(pub bridge.Publication) {
	if len(d.failed) == 0 {
		return
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		sid, now := api.TrackSID(pub, t), codecsOf(pub, t)
		if was := d.failed[sid]; now.primary != "" && now != was {
			delete(d.failed, sid)
		}
	}
}
