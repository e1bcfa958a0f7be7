package mediatest

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/logging"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/leaks"
)

func TestMain(m *testing.M) { leaks.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stalling is a logger that blocks Pion between the handshake and the start of its receivers.
type stalling struct {
	logging.LeveledLogger
	stalled, goOn chan struct{}
}

func (s stalling) NewLogger(string) logging.LeveledLogger { return s }

func (s stalling) Infof(_ string, args ...any) {
	if slices.Contains(args, any(webrtc.PeerConnectionStateConnected)) {
		s.stalled <- struct{}{}
		<-s.goOn
	}
}

func onLoopback(t *testing.T, log logging.LoggerFactory) *webrtc.PeerConnection {
	t.Helper()
	s := webrtc.SettingEngine{LoggerFactory: log}
	s.SetIncludeLoopbackCandidate(true)
	s.SetIPFilter(net.IP.IsLoopback)
	s.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	pc, err := webrtc.NewAPI(webrtc.WithSettingEngine(s)).NewPeerConnection(webrtc.Configuration{})
	must(t, err)
	return pc
}

// describe gives the description of one end, with its candidates, to the other.
func describe(t *testing.T, from, to *webrtc.PeerConnection, d webrtc.SessionDescription) {
	t.Helper()
	gathered := webrtc.GatheringCompletePromise(from)
	must(t, from.SetLocalDescription(d))
	<-gathered
	must(t, to.SetRemoteDescription(*from.LocalDescription()))
}

func until(t *testing.T, what string, met func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	for !met() {
		select {
		case <-time.After(time.Millisecond):
		case <-ctx.Done():
			t.Fatal("never:", what)
		}
	}
}

// TestCloseInTheHandshake closes a connection that has its keys and media, and cannot start its
// receivers before it is closed.
func TestCloseInTheHandshake(t *testing.T) {
	log := stalling{logging.NewDefaultLeveledLoggerForScope("", logging.LogLevelDisabled, nil), make(chan struct{}, 1), make(chan struct{})}
	sender, receiver := onLoopback(t, nil), onLoopback(t, log)
	defer hangUp(sender)
	track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, "mic", "stream")
	must(t, err)
	_, err = sender.AddTrack(track)
	must(t, err)
	// Pion starts SRTP with the handshake only on a connection that has already tried to send.
	_ = receiver.WriteRTCP([]rtcp.Packet{&rtcp.PictureLossIndication{}})
	transport := receiver.SCTP().Transport()
	transport.OnStateChange(func(s webrtc.DTLSTransportState) {
		if s == webrtc.DTLSTransportStateClosed {
			close(log.goOn)
		}
	})
	offer, err := sender.CreateOffer(nil)
	must(t, err)
	describe(t, sender, receiver, offer)
	answer, err := receiver.CreateAnswer(nil)
	must(t, err)
	describe(t, receiver, sender, answer)
	until(t, "keys", func() bool { return len(log.stalled) > 0 })

	path := transport.ICETransport()
	sound, before := rtp.Packet{Header: rtp.Header{Version: 2}, Payload: make([]byte, 1000)}, path.Stats().BytesReceived
	until(t, "sound", func() bool {
		sound.SequenceNumber++
		must(t, track.WriteRTP(&sound))
		return path.Stats().BytesReceived > before+5000
	})
	closed := make(chan error, 1)
	go func() { closed <- hangUp(receiver) }()
	until(t, "the close returns", func() bool { return len(closed) > 0 })
}
