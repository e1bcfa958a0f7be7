package livekit

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/ice/v4"
	"github.com/pion/webrtc/v4"
)

// publisherMessageSize is the largest message that a publishing peer connection accepts, in bytes. Pion allocates
// that much for each data channel, and servers send data only on the subscribing one.
const publisherMessageSize = 1024

// transportTuner reduces the sockets and buffers of a room's peer connections.
type transportTuner struct {
	room    *lksdk.Room
	source  *net.IP      // the only local address to gather; nil: all
	detach  bool         // the caller reads the subscriber's data channels with readMessages
	created atomic.Int32 // peer connections so far
	tcp     tcpFallback

	exporter *exporter // may be nil
}

// tune is the value of sdkhook.Hook.Tune.
func (t *transportTuner) tune(target livekit.SignalTarget, pc *webrtc.PeerConnection, settings *webrtc.SettingEngine) {
	if t.created.Load() == 0 {
		installSourceRestorer(t.room)
	}
	settings.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	if target == livekit.SignalTarget_PUBLISHER {
		settings.SetSCTPMaxMessageSize(publisherMessageSize)
		t.exporter.install(t.room, pc, settings)
	} else if t.detach {
		settings.DetachDataChannels()
	}
	t.tcp.configure(target, settings)
	if target == livekit.SignalTarget_SUBSCRIBER {
		acceptSendTime(pc)
	}
	c := pc.GetConfiguration()
	reconnects := t.created.Add(1) > 2 // the network may have changed
	if t.source == nil || reconnects || c.ICETransportPolicy == webrtc.ICETransportPolicyRelay {
		return
	}
	settings.SetIPFilter(t.source.Equal)
	settings.DisableActiveTCP(true)
	c.ICEServers = []webrtc.ICEServer{}
	_ = pc.SetConfiguration(c) // on an error, the servers' candidates are gathered too
}

// Bounds of the buffer of readMessages, in bytes. Pion's own starts at 64 KiB.
const minMessageBuffer, maxMessageBuffer = 1 << 10, 16 << 20

// readMessages is like DataChannel.OnMessage, but also reads a detached channel, until it closes.
func readMessages(c *webrtc.DataChannel, handle func(webrtc.DataChannelMessage)) {
	c.OnMessage(handle)
	c.OnOpen(func() {
		channel, err := c.Detach()
		if err != nil { // Pion reads the channel
			return
		}
		defer channel.Close()
		for buf := make([]byte, minMessageBuffer); ; {
			n, isString, err := channel.ReadDataChannel(buf)
			switch {
			case err == nil:
				handle(webrtc.DataChannelMessage{Data: slices.Clone(buf[:n]), IsString: isString})
			case errors.Is(err, io.ErrShortBuffer) && len(buf) < maxMessageBuffer: // the message stays queued
				buf = make([]byte, 2*len(buf))
			default:
				return
			}
		}
	})
}

// sourceAddress returns the local address of a connection that uses a UDP host candidate, and otherwise nil.
func sourceAddress(room *lksdk.Room) *net.IP {
	pc := room.LocalParticipant.GetSubscriberPeerConnection()
	if pc == nil {
		return nil
	}
	pair, err := pc.SCTP().Transport().ICETransport().GetSelectedCandidatePair()
	if err != nil || pair == nil || pair.Local.Typ != webrtc.ICECandidateTypeHost || pair.Local.Protocol != webrtc.ICEProtocolUDP {
		return nil
	}
	if ip := net.ParseIP(pair.Local.Address); ip != nil {
		return &ip
	}
	return nil
}
