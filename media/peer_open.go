package media

import (
	"fmt"
	"math/rand/v2"

	"github.com/pion/dtls/v3"
	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/hangup"
)

func newPeer(e *shared, cfg bridge.PeerConfig, onClose func(*peer)) (*peer, error) {
	p := &peer{
		e: e, cfg: cfg, log: e.log.With("peer", cfg.ID, "room", cfg.Room, "participant", cfg.Owner),
		events: newMailbox(cfg.Notify), onClose: onClose, quit: make(chan struct{}), done: make(chan struct{}),
	}
	fc := flowConfig{
		timebase: e.timebase, owner: p, ssrc: rand.Uint32(), events: p.events, demand: &e.demand,
		client: true, peerID: cfg.ID, detectMute: cfg.DetectMute,
	}
	if cfg.Placeholder {
		fc.placeholder = e.blank
	}
	p.flow.init(fc)
	p.setMaxBitrate(cfg.MaxBitrate)
	if e.port != nil {
		p.flow.openLink(e.port)
	}
	if err := codec.CheckNames(cfg.Codecs); err != nil {
		return nil, err
	}
	var err error
	if p.api, err = p.newAPI(); err != nil {
		return nil, err
	}
	cert, err := e.certificate()
	if err != nil {
		return nil, err
	}
	p.pc, err = p.api.NewPeerConnection(webrtc.Configuration{Certificates: []webrtc.Certificate{cert}})
	if err != nil {
		return nil, fmt.Errorf("make a peer connection: %w", err)
	}
	p.pc.SCTP().Transport().ICETransport().OnSelectedCandidatePairChange(func(pair *webrtc.ICECandidatePair) {
		p.roaming.chose(pair, e.now())
		if p.flow.link != nil {
			p.flow.link.SelectPair(pair)
		}
	})
	if p.flow.link != nil {
		p.flow.link.StartAfterDTLS(p.pc, p.log)
	}
	p.pc.OnConnectionStateChange(func(webrtc.PeerConnectionState) { p.onStateChange() })
	p.pc.OnICECandidate(p.onCandidate)
	if err := p.openChannels(); err != nil {
		_ = p.pc.Close()
		return nil, err
	}
	return p, nil
}

// newAPI configures Pion for this peer.
func (p *peer) newAPI() (*webrtc.API, error) {
	e := p.e
	m, err := codec.MediaEngine(p.cfg.Codecs)
	if err != nil {
		return nil, err
	}
	s := webrtc.SettingEngine{LoggerFactory: pionLog{log: p.log}, BufferFactory: p.flow.pionBuffer}
	network, err := e.network()
	if err != nil {
		return nil, err
	}
	s.SetNet(network)
	if p.flow.link != nil {
		s.SetICEUDPMux(e.port.Mux(p.flow.link))
		p.flow.link.CaptureKeys(&s)
	} else {
		s.SetICEUDPMux(e.udpMux)
	}
	networks := []webrtc.NetworkType{webrtc.NetworkTypeUDP4, webrtc.NetworkTypeUDP6}
	if e.tcpMux != nil {
		if p.flow.link != nil {
			s.SetICETCPMux(p.flow.link.TCPMux(e.tcpMux))
		} else {
			s.SetICETCPMux(e.tcpMux)
		}
		networks = append(networks, webrtc.NetworkTypeTCP4, webrtc.NetworkTypeTCP6)
	}
	s.SetNetworkTypes(networks)
	s.DisableActiveTCP(true)
	s.SetIncludeLoopbackCandidate(e.cfg.Loopback || e.onLoopback())
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	s.SetLite(e.cfg.ICELite)
	s.SetICEBindingRequestHandler(p.moved)
	s.SetHostAcceptanceMinWait(0)
	s.SetPrflxAcceptanceMinWait(0)
	s.SetSrflxAcceptanceMinWait(0)
	s.SetRelayAcceptanceMinWait(0)
	s.SetICETimeouts(disconnectAfter, max(p.timeout()-disconnectAfter, disconnectAfter), keepalive)
	s.SetICEMaxBindingRequests(checksWithin(p.timeout()))
	s.SetSRTPProtectionProfiles(
		dtls.SRTP_AEAD_AES_128_GCM, dtls.SRTP_AEAD_AES_256_GCM, dtls.SRTP_AES128_CM_HMAC_SHA1_80)
	// The DTLS server chooses the SRTP profile, and browsers would choose the dear
	// one. An offerer that insists on being the server is answered otherwise: peer.dtlsClient.
	if err := s.SetAnsweringDTLSRole(webrtc.DTLSRoleServer); err != nil {
		return nil, fmt.Errorf("set the DTLS role: %w", err)
	}
	s.SetDTLSInsecureSkipHelloVerify(true) // ICE has verified the address
	s.SetDTLSRetransmissionInterval(dtlsRetry)
	s.SetSRTPReplayProtectionWindow(replayWindow)
	s.SetSCTPMaxMessageSize(maxMessage)
	s.SetFireOnTrackBeforeFirstRTP(true) // so that Pion starts no goroutine that reads
	return webrtc.NewAPI(webrtc.WithMediaEngine(m), webrtc.WithSettingEngine(s),
		webrtc.WithInterceptorRegistry(&interceptor.Registry{})), nil
}

// Close implements bridge.Peer.
func (p *peer) Close() error {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		<-p.done
		return nil
	}
	p.closed = true
	p.mu.Unlock()
	close(p.quit) // whoever negotiates gives up
	p.turn.Lock()
	p.release()
	p.turn.Unlock()
	if err := hangup.Close(p.pc); err != nil {
		p.log.Debug("the client was not told of the end", "error", err)
	}
	p.flow.close()
	p.onClose(p)
	close(p.done)
	return nil
}

// release gives up all claims.
func (p *peer) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.e.now()
	for len(p.receives) > 0 {
		p.dropReceive(p.receives[0], now)
	}
	for len(p.sends) > 0 {
		p.dropSend(p.sends[0], now)
	}
	p.countSiblings(nil)
}
