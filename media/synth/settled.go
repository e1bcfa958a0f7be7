package synth

import (
	"context"
	"slices"

	"github.com/pion/webrtc/v4"
)

// WaitSettled waits until the connection is up or has ended. With camera, one that is up also
// has to have its camera reported, as in WaitReported.
func (p *Peer) WaitSettled(ctx context.Context, camera bool) error {
	ended := []webrtc.PeerConnectionState{webrtc.PeerConnectionStateFailed, webrtc.PeerConnectionStateClosed}
	return p.wait(ctx, "a settled connection", func() bool {
		up := p.state == webrtc.PeerConnectionStateConnected
		for _, l := range p.c.camera {
			up = up && (!camera || l.reports())
		}
		return up || slices.Contains(ended, p.state)
	})
}
