package sdkhook

import (
	"sync/atomic"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/srtp/v3"
	"github.com/pion/webrtc/v4"
)

// closeTime is how long the SDK may take to close its peer connections, which it does in the background.
const closeTime = 2 * time.Second

// Disconnect is Room.Disconnect without a deadlock of pion/webrtc 4.2.30, which would leak the sockets. An SRTP reader
// passes each new stream to a goroutine that starts after the handshake. A close in between waits for the reader, and
// holds a lock that the start needs.
func Disconnect(room *lksdk.Room) {
	self := room.LocalParticipant
	for _, pc := range []*webrtc.PeerConnection{self.GetPublisherPeerConnection(), self.GetSubscriberPeerConnection()} {
		if pc != nil {
			time.AfterFunc(closeTime, func() { unblockReaders(pc.SCTP().Transport()) })
		}
	}
	room.Disconnect()
}

// unblockReaders returns when the transport's sessions are closed. Pion closes the one for RTP first.
func unblockReaders(t *webrtc.DTLSTransport) {
	discardStreams[*srtp.ReadStreamSRTP](srtpSession.Of(t))
	discardStreams[*srtp.ReadStreamSRTCP](srtcpSession.Of(t))
}

func discardStreams[Stream any](value *atomic.Value) {
	if value == nil {
		return
	}
	session, open := value.Load().(interface {
		AcceptStream() (Stream, uint32, error)
	})
	for open {
		_, _, err := session.AcceptStream()
		open = err == nil
	}
}
