package livekit

import (
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
)

// retryWindow is the longest time between two connection attempts of the SDK, if the first one has failed for lack of media.
const retryWindow = 3 * connectTime

// tcpFallback adds ICE-TCP to the peer connections of a room after UDP alone has failed. Pion stays on the first pair that works,
// so with both from the start, one lost packet would put a meeting on TCP. The SDK's lock of its peer connections guards it.
type tcpFallback struct {
	enabled bool
	created time.Time // the latest publisher, which the SDK creates before its subscriber
}

// configure is called for each new peer connection.
func (f *tcpFallback) configure(target livekit.SignalTarget, settings *webrtc.SettingEngine) {
	if target == livekit.SignalTarget_PUBLISHER {
		f.enabled = f.enabled || time.Since(f.created) < retryWindow
		f.created = time.Now()
	}
	if f.enabled {
		settings.SetNetworkTypes([]webrtc.NetworkType{
			webrtc.NetworkTypeUDP4, webrtc.NetworkTypeUDP6, webrtc.NetworkTypeTCP4, webrtc.NetworkTypeTCP6,
		})
	}
}

// mediaPath returns the transport of an established connection.
func mediaPath(room *lksdk.Room) (path bridge.Path) {
	pc := room.LocalParticipant.GetSubscriberPeerConnection()
	if pc == nil {
		return path
	}
	switch pair, err := pc.SCTP().Transport().ICETransport().GetSelectedCandidatePair(); {
	case err != nil || pair == nil:
		return path
	case pair.Local.Typ == webrtc.ICECandidateTypeRelay:
		return bridge.PathTURN
	case pair.Local.Protocol == webrtc.ICEProtocolTCP:
		return bridge.PathTCP
	}
	return bridge.PathUDP
}
