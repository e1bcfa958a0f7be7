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
func (t *membership) handleJoinOffer(ctx context.Context, offer *livekit.SessionDescription) error {
	if t.s.initialRequest.GetClientInfo().GetSdk() != livekit.ClientInfo_GO {
		return t.onOffer(ctx, offer)
	}
	t.joinOffer = offer
	t.s.c.After(joinOfferDelay, t.answerJoinOffer)
	return nil
}

// answerJoinOffer answers a delayed offer, if there is one.
func (t *membership) answerJoinOffer(ctx context.Context) error {
	if t.joinOffer == nil {
		return nil
	}
	return t.onOffer(ctx, t.joinOffer)
}
