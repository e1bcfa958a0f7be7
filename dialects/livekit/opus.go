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
		x := u.findTrack(func(x *track) bool { return x.kind == bridge.Audio && x.cid == l.track })
		if x == nil {
			continue
		}
		byMid[l.mid] = bridge.AudioOptions{
			Stereo: slices.Contains(x.info.GetAudioFeatures(), livekit.AudioTrackFeature_TF_STEREO),
			NoDTX:  slices.Contains(x.info.GetAudioFeatures(), livekit.AudioTrackFeature_TF_NO_DTX),
			NoRED:  x.info.GetDisableRed(),
		}
	}
	return byMid
}
