package synth

import (
	"errors"
	"sync/atomic"

	"github.com/pion/webrtc/v4"
)

// handshake holds the stages of connecting that a peer has completed.
type handshake struct{ ice, dtls, failed atomic.Bool }

func (h *handshake) watch(pc *webrtc.PeerConnection) {
	pc.OnICEConnectionStateChange(func(s webrtc.ICEConnectionState) {
		h.ice.CompareAndSwap(false, s == webrtc.ICEConnectionStateConnected)
	})
	pc.SCTP().Transport().OnStateChange(func(s webrtc.DTLSTransportState) {
		h.dtls.CompareAndSwap(false, s == webrtc.DTLSTransportStateConnected)
		h.failed.CompareAndSwap(false, s == webrtc.DTLSTransportStateFailed)
	})
}

// The results of Peer.HandshakeError.
var (
	ErrNoICE      = errors.New("ICE did not connect")
	ErrNoDTLS     = errors.New("the DTLS handshake did not complete")
	ErrDTLSFailed = errors.New("the DTLS handshake failed")
)

// HandshakeError returns the stage of connecting that is incomplete, or nil if the peer is or was connected.
func (p *Peer) HandshakeError() error {
	switch {
	case p.handshake.dtls.Load():
		return nil
	case !p.handshake.ice.Load():
		return ErrNoICE
	case p.handshake.failed.Load():
		return ErrDTLSFailed
	}
	return ErrNoDTLS
}
