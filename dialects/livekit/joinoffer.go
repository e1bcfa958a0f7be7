package livekit

import (
	"context"
	"time"

	"github.com/livekit/protocol/livekit"
)

// joinOfferDelay is the maximum time for which the offer in a join request stays unanswered.
const joinOfferDelay = 2 * time.Second

// handleJoinOffer answers the offer that came with the join request.
//
// The Go SDK starts reading responses before it applies that offer locally, and discards an answer
// that arrives in between. Its answer is therefore delayed until its first ICE candidate, which it
// gathers only after applying the offer.
func (ms *membership) handleJoinOffer(ctx context.Context, offer *livekit.SessionDescription) error {
	if ms.handler.initialRequest.GetClientInfo().GetSdk() != livekit.ClientInfo_GO {
		return ms.onOffer(ctx, offer)
	}
	ms.joinOffer = offer
	ms.handler.conn.After(joinOfferDelay, ms.answerJoinOffer)
	return nil
}

// answerJoinOffer answers a delayed offer, if there is one.
func (ms *membership) answerJoinOffer(ctx context.Context) error {
	if ms.joinOffer == nil {
		return nil
	}
	return ms.onOffer(ctx, ms.joinOffer)
}
