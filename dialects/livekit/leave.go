package livekit

import (
	"context"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// attrLeaveReason is the participant attribute that passes the reason in a client's leave request to bridge.Left.
const attrLeaveReason = "livekit/leave"

// storeLeaveReason stores the reasons that a LiveKit server reports to the other participants.
func (ms *membership) storeLeaveReason(ctx context.Context, why livekit.DisconnectReason) {
	isReported := why == livekit.DisconnectReason_USER_UNAVAILABLE || why == livekit.DisconnectReason_USER_REJECTED ||
		why == livekit.DisconnectReason_AGENT_ERROR
	if isReported && !ms.isCompanion() {
		_ = ms.session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrLeaveReason: why.String()}}) // otherwise the reason is CLIENT_INITIATED
	}
}

// leaveReason returns the disconnect_reason of a participant that has left.
func leaveReason(e bridge.Left) livekit.DisconnectReason {
	if stated, ok := livekit.DisconnectReason_value[e.P.Attrs[attrLeaveReason]]; ok && e.Reason == bridge.ByWish {
		return livekit.DisconnectReason(stated)
	}
	return disconnectReason(e.Reason)
}
