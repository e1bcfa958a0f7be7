package livekit

import (
	"context"
	"time"

	"dragoman/bridge"
)

const (
	// siteSilenceTime is the time from the first bridge.PeerPath of a silence until a federation's member is Away. That event
	// comes 1 to 3 s after the link has failed.
	siteSilenceTime = 4500 * time.Millisecond
	// siteSilenceGrace is how long the room keeps such a member.
	siteSilenceGrace = 30 * time.Second
)

// siteSilence is the state of a federation's silent peer connection.
type siteSilence struct {
	peer   bridge.PeerID
	cancel func() // cancels the timer; nil while packets arrive
}

// reportSiteSilence marks a federation's member as Away while one of its peer connections is silent. LiveKit's Go SDK sends no
// pings, so the WebSocket would reveal an outage only after 45 s. The room notifies its participants.
func (ms *membership) reportSiteSilence(ctx context.Context, e bridge.PeerPath) {
	switch s := &ms.silence; {
	case !ms.isFederation():
	case e.Silent && s.cancel == nil:
		s.peer = e.Peer
		s.cancel = ms.handler.conn.After(siteSilenceTime, func(ctx context.Context) error {
			if _, open := ms.targetOf(e.Peer); open {
				ms.setSiteAway(ctx, true)
			} else {
				*s = siteSilence{}
			}
			return nil
		})
	case !e.Silent && s.cancel != nil && s.peer == e.Peer:
		s.cancel()
		*s = siteSilence{}
		ms.setSiteAway(ctx, false)
	}
}

func (ms *membership) setSiteAway(ctx context.Context, away bool) {
	if err := ms.session.Away(ctx, away, siteSilenceGrace); err != nil {
		ms.log().Info("could not report the presence of a federated participant", "away", away, "err", err)
	}
}
