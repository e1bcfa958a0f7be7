package k3k

import (
	"context"

	"dragoman/bridge"
)

// candidateDoc is the payload of the server's sdp_candidate.
type candidateDoc struct {
	Candidate struct {
		Text  string `json:"candidate"`
		Index int    `json:"sdpMLineIndex"`
	} `json:"candidate"`
	sessionDoc
}

// recoversMedia reports whether the client accepts candidates and offers for a running peer connection. Mustang and
// gateways do not.
func (h *connHandler) recoversMedia() bool {
	return h.claims.Caller == bridge.NoRole && !h.claims.Mustang
}

// onPeerCandidate sends a renewed candidate.
func (ms *membership) onPeerCandidate(_ context.Context, e bridge.PeerCandidate) error {
	if !ms.handler.recoversMedia() {
		return nil
	}
	var doc candidateDoc
	switch owner := ms.peers[e.Peer].(type) {
	case *publication:
		doc.sessionDoc = owner.key().doc()
	case *subscription:
		doc.sessionDoc = owner.key.doc()
	default:
		return nil
	}
	doc.Candidate.Text, doc.Candidate.Index = e.Candidate.Text, e.Candidate.Index
	return ms.handler.send(nsMedia, "sdp_candidate", doc)
}

// onPeerPath reconnects a peer connection that finds no other candidate pair. The server cannot offer on a publication,
// and only the lobby publishes again after webrtc_down. The web frontend restarts ICE by itself.
func (ms *membership) onPeerPath(_ context.Context, e bridge.PeerPath) error {
	if !ms.handler.recoversMedia() {
		return nil
	}
	return ms.handler.conn.ReconnectIfSilent(e, func(ctx context.Context) error {
		switch owner := ms.peers[e.Peer].(type) {
		case *subscription:
			return owner.offerRestart(ctx)
		case *publication:
			if ms.handler.wantsRoomInfo && owner.sort != screen {
				return owner.sendDownAndEnd(ctx)
			}
		}
		return nil
	})
}

// offerRestart restarts ICE without a request of the client.
func (s *subscription) offerRestart(ctx context.Context) error {
	if s.offering {
		return nil
	}
	offer, err := s.restart(ctx)
	if err != nil {
		s.log().Info("ICE restart of a subscription failed", "member", s.key.who, "err", err)
		return nil
	}
	s.offering, s.unrequested = true, true
	return s.membership.handler.send(nsMedia, "sdp_offer", sdpDoc{offer, s.key.doc()})
}
