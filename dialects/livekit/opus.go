package livekit

import (
	"slices"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// audioOptions returns, by mid, the Opus parameters that the client has announced for the tracks of an offer.
func (u *uplink) audioOptions(offer bridge.SDP) map[string]bridge.AudioOptions {
	byMid := map[string]bridge.AudioOptions{}
	for _, l := range mediaSections(offer) {
		t := u.findTrack(func(x *track) bool { return x.kind == bridge.Audio && x.cid == l.track })
		if t == nil {
			continue
		}
		byMid[l.mid] = bridge.AudioOptions{
			Stereo: slices.Contains(t.info.GetAudioFeatures(), livekit.AudioTrackFeature_TF_STEREO),
			NoDTX:  slices.Contains(t.info.GetAudioFeatures(), livekit.AudioTrackFeature_TF_NO_DTX),
			NoRED:  t.info.GetDisableRed(),
		}
	}
	return byMid
}

// declaredStereo returns the codec of an Opus track that is announced as stereo, or else the zero Codec. Subscribers
// that are already in the room get their offer before the first packet. Other declarations are not passed on: a
// client may fall back to another codec, which that offer would lack.
func (t *track) declaredStereo() bridge.Codec {
	name := codecName(bridge.Audio, t.info.GetMimeType())
	if name != "opus" || !slices.Contains(t.info.GetAudioFeatures(), livekit.AudioTrackFeature_TF_STEREO) {
		return bridge.Codec{}
	}
	return bridge.Codec{Name: name, Stereo: true}
}
