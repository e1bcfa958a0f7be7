// Package hangup closes a connection of Pion's in whatever state it is.
//
// Pion's SRTP reader hands the first packet of a stream to a goroutine that starts after the
// handshake. A connection that is closed in between, by either end, waits for that reader while it
// holds a lock that the start needs, for ever (pion/webrtc 4.2.20).
package hangup

import (
	"reflect"
	"sync/atomic"
	"time"

	"github.com/pion/srtp/v3"
	"github.com/pion/webrtc/v4"
)

// lookAgain is how long Pion may take to close until its readers are helped.
const lookAgain = 100 * time.Millisecond

// Close closes a connection, and returns when its goroutines have ended. Everything is closed
// whatever the error: that is a goodbye which could not be said, to a client that is gone or on a
// data channel that opened meanwhile.
func Close(pc *webrtc.PeerConnection) error {
	transport := pc.SCTP().Transport()
	closed := make(chan error)
	go func() { closed <- pc.GracefulClose() }()
	for {
		select {
		case err := <-closed:
			release(transport) // of a handshake that ended after the transport was stopped
			return err
		case <-time.After(lookAgain):
			release(transport)
		}
	}
}

// release takes the streams that the readers of a transport hand over, until they have ended.
// Pion closes that of RTP first.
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

// session reads a field that Pion has no method for; nil: there is no session, or no such field.
// TestCloseInTheHandshake fails with a version that has another.
func session(t *webrtc.DTLSTransport, field string) any {
	v := reflect.ValueOf(t).Elem().FieldByName(field)
	if !v.IsValid() || v.Type() != reflect.TypeFor[atomic.Value]() {
		return nil
	}
	return (*atomic.Value)(v.Addr().UnsafePointer()).Load()
}
