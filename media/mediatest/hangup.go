package mediatest

import (
	"reflect"
	"sync/atomic"
	"time"

	"github.com/pion/srtp/v3"
	"github.com/pion/webrtc/v4"
)

// lookAgain is how long hangUp waits for Pion before unblocking its SRTP readers.
const lookAgain = 100 * time.Millisecond

// hangUp is GracefulClose without its deadlock (pion/webrtc 4.2.30). Pion's SRTP reader hands the first packet of a
// stream to a goroutine that starts after the handshake. If either end closes the connection in between, Pion waits
// for that reader while it holds a lock that the start needs.
func hangUp(pc *webrtc.PeerConnection) error {
	transport := pc.SCTP().Transport()
	closed := make(chan error)
	go func() { closed <- pc.GracefulClose() }()
	for {
		select {
		case err := <-closed:
			release(transport) // in case the handshake finished after the transport was stopped
			return err
		case <-time.After(lookAgain):
			release(transport)
		}
	}
}

// release accepts the streams that a transport's SRTP readers are blocked on, until the readers end. Pion closes
// the RTP session first.
func release(t *webrtc.DTLSTransport) {
	if s, ok := session(t, "srtpSession").(*srtp.SessionSRTP); ok {
		drain(s.AcceptStream)
	}
	if s, ok := session(t, "srtcpSession").(*srtp.SessionSRTCP); ok {
		drain(s.AcceptStream)
	}
}

func drain[Stream any](accept func() (Stream, uint32, error)) {
	for {
		if _, _, err := accept(); err != nil {
			return
		}
	}
}

// session reads an unexported field of Pion's transport, or returns nil if the session or the field is missing.
// TestCloseInTheHandshake fails if a Pion version renames the field.
func session(t *webrtc.DTLSTransport, field string) any {
	v := reflect.ValueOf(t).Elem().FieldByName(field)
	if !v.IsValid() || v.Type() != reflect.TypeFor[atomic.Value]() {
		return nil
	}
	return (*atomic.Value)(v.Addr().UnsafePointer()).Load()
}
