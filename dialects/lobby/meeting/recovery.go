package meeting

import (
	"context"

	"dragoman/bridge"
)

func (ms *membership) onPeerCandidate(_ context.Context, e bridge.PeerCandidate) error {
	return ms.send("candidate", fields{"peer": e.Peer, "candidate": e.Candidate.Text, "mid": e.Candidate.Mid})
}

// onPeerPath replaces a peer connection that finds no other candidate pair.
func (ms *membership) onPeerPath(_ context.Context, e bridge.PeerPath) error {
	return ms.handler.conn.ReconnectIfSilent(e, func(context.Context) error {
		if ms.down.peer != nil && ms.down.peer.ID() == e.Peer {
			ms.resetDownlink()
			return nil
		}
		return ms.send("failed", fields{"peer": e.Peer, "downlink": false})
	})
}
