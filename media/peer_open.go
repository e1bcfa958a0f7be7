package media

import (
	"math/rand/v2"

	"github.com/pion/ice/v4"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/transport"
	"dragoman/media/mix"
	"dragoman/media/srtp"
)

// ssrcsPerTrack allows for clients that send the RTCP of each received track from a new SSRC, as Pion does, and
// for tracks that are replaced.
const ssrcsPerTrack = 8

func newPeer(e *shared, cfg bridge.PeerConfig, onClose func(*peer)) (*peer, error) {
	if err := codec.CheckNames(cfg.Codecs); err != nil {
		return nil, err
	}
	p := &peer{
		engine: e, cfg: cfg, log: e.log.With("peer", cfg.ID, "room", cfg.Room, "participant", cfg.Owner),
		events: newMailbox(cfg.Notify), onClose: onClose, done: make(chan struct{}),
		codecs: codec.NewCatalog(cfg.Codecs), session: session{id: rand.Uint64() >> 1}, stalled: e.stalled.Load(),
	}
	p.codecs.Prefer(cfg.Preferred)
	p.codecs.RestrictVideo(cfg.VideoCodec)
	fc := flowConfig{
		timebase: e.timebase, owner: p, ssrc: rand.Uint32(), events: p.events, demand: &e.demand, spreader: e.port, overload: &e.overload,
		client: true, peerID: cfg.ID, detectMute: cfg.DetectMute, checkAudio: p.checkAudio, switches: cfg.Mix || cfg.SwitchVideo,
		rateWarning: newRateWarning(p.log),
	}
	switch {
	case cfg.SwitchVideo: // see sendPlaceholder
	case cfg.Placeholder && cfg.NoCameraIcon:
		fc.placeholder = forward.NoCamera()
	case cfg.Placeholder:
		fc.placeholder = e.blank
	}
	if cfg.MeasureAudio {
		fc.sampler = &mix.LevelSampler{}
	}
	p.flow.init(fc)
	p.openSharedLines()
	p.setMaxBitrate(cfg.MaxBitrate)
	p.flow.openLink(e.port)
	p.flow.link.SetSelector(&p.paths.selector)
	var err error
	if p.identity, err = e.identity(); err != nil {
		return nil, err
	}
	agent, tcp, err := e.agentOptions(p.flow.link, true)
	if err != nil {
		return nil, err
	}
	p.transport, err = transport.New(transport.Config{
		Link: p.flow.link, Identity: p.identity, Log: pionLog{log: p.log}, OnState: p.onStateChange,
		MaxSSRCs: srtp.MaxStreams + ssrcsPerTrack*cfg.MaxTracks,
		OnPath:   p.onPathSelected, TCP: e.tcpMux, TCPCandidates: tcp,
		Agent: append(agent,
			ice.WithICELite(e.cfg.ICELite), ice.WithBindingRequestHandler(p.shouldSwitchPair),
			ice.WithDisconnectedTimeout(disconnectAfter), ice.WithFailedTimeout(max(p.timeout()-disconnectAfter, disconnectAfter)),
			ice.WithKeepaliveInterval(keepalive), ice.WithMaxBindingRequests(checksWithin(p.timeout()))),
	})
	if err != nil {
		return nil, err
	}
	e.viewers.add(p)
	return p, nil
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
	p.negotiationMu.Lock()
	p.release()
	p.negotiationMu.Unlock()
	p.transport.Close()
	p.flow.close()
	p.engine.viewers.remove(p)
	p.onClose(p)
	close(p.done)
	return nil
}

// release drops all receive and send claims.
func (p *peer) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.engine.now()
	p.updateMixer()
	for len(p.receives) > 0 {
		p.dropReceive(p.receives[0], now)
	}
	for len(p.sends) > 0 {
		p.dropSend(p.sends[0], now)
	}
	p.countAudio()
}
