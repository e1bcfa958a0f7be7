package walk

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/sdpscan"
)

// iceTimeout is the time after which one end of a peer connection notices that the other is gone.
const iceTimeout = 5 * time.Second

// engine is a media engine whose peer connections carry only data channel messages. A fault of the client's network
// delays those from the server.
type engine struct {
	bridgetest.Media
	peers sync.Map // of *serverPeer, by ICE password

	mu       sync.Mutex
	openings []opening
	shut     sync.Map // of bool, by gate
	sources  sync.Map // of source, by publication
}

type gate struct {
	pub   string
	track bridge.Track
}

// opening is the start of a track's forwarding.
type opening struct {
	pub   bridge.PublicationID
	track bridge.Track
	at    time.Time
}

type source struct {
	peer *serverPeer
	kind bridge.Source
}

func (e *engine) Gate(pub bridge.PublicationID, track bridge.Track, open bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.shut.Store(gate{pub.String(), track}, !open)
	if open {
		e.openings = append(e.openings, opening{pub, track, time.Now()})
	}
}

func (e *engine) isOpen(g gate) bool {
	shut, ok := e.shut.Load(g)
	return !ok || !shut.(bool)
}

// hasOpened reports whether the server has started to forward a device after a time.
func (e *engine) hasOpened(from *route, d device, after time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.ContainsFunc(e.openings, func(o opening) bool {
		found, ok := e.sources.Load(o.pub)
		if !ok || !o.at.After(after) {
			return false
		}
		s := found.(source)
		client := s.peer.client.Load()
		return client != nil && client.route == from && deviceOf(s.kind, o.track) == d
	})
}

func (e *engine) NewPeer(ctx context.Context, cfg bridge.PeerConfig) (bridge.Peer, error) {
	fake, err := e.Media.NewPeer(ctx, cfg)
	if err != nil {
		return nil, err
	}
	p := &serverPeer{Peer: fake.(*bridgetest.Peer), engine: e}
	p.StallChannels(true) // see deliver
	e.peers.Store(fmt.Sprintf("%x", cfg.ID.Array()), p)
	return p, nil
}

type serverPeer struct {
	*bridgetest.Peer
	engine    *engine
	client    atomic.Pointer[clientPeer]
	connected sync.Once

	mu        sync.Mutex
	delivered int // messages
}

func (p *serverPeer) Receive(pub bridge.PublicationID, kind bridge.Source, mids ...string) error {
	p.engine.sources.Store(pub, source{p, kind})
	return p.Peer.Receive(pub, kind, mids...)
}

func (p *serverPeer) Accept(ctx context.Context, answer bridge.SDP) error {
	err := p.Peer.Accept(ctx, answer)
	if err == nil {
		p.connect()
	}
	return err
}

// connect reports the connection and its tracks, once both ends have both SDPs.
func (p *serverPeer) connect() {
	p.connected.Do(func() {
		p.Fire(bridge.PeerChanged{State: bridge.PeerConnected})
		for _, label := range p.Config.Channels {
			p.Fire(bridge.PeerChannel{Label: label, Open: true})
		}
		p.client.Load().onState(true)
	})
	for _, pub := range p.Receives() {
		p.Fire(bridge.PeerTrack{Pub: pub, Track: bridge.Audio, Live: true})
		p.Fire(bridge.PeerTrack{Pub: pub, Track: bridge.Video, Live: true})
	}
}

func (p *serverPeer) Message(label string, text bool, data []byte) error {
	c := p.client.Load()
	if c == nil || p.Closed() {
		return bridge.Errorf(bridge.Closed, "the data channel is not open")
	}
	defer p.deliver(c)
	return p.Peer.Message(label, text, data)
}

// deliver passes the queued messages on as soon as the client is reachable. Until then, they are unacknowledged.
func (p *serverPeer) deliver(c *clientPeer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case c.closed.Load() || p.Closed():
	case c.route.cuts.Load() > 0:
		time.AfterFunc(500*time.Millisecond, func() { p.deliver(c) })
	default:
		p.StallChannels(false)
		p.StallChannels(true)
		for _, m := range p.Messages()[p.delivered:] {
			c.onMessage(m.Data)
			p.delivered++
		}
	}
}

func (p *serverPeer) Close() error {
	if c := p.client.Load(); c != nil {
		time.AfterFunc(iceTimeout, func() { c.onState(false) })
	}
	return p.Peer.Close()
}

// clientPeer is the client's end of a peer connection. It sends a microphone and a camera.
type clientPeer struct {
	route     *route
	onState   func(connected bool)
	onMessage func([]byte)
	server    atomic.Pointer[serverPeer]
	closed    atomic.Bool
}

func (r *route) newClientPeer() *clientPeer {
	return &clientPeer{route: r, onState: func(bool) {}, onMessage: func([]byte) {}}
}

func (c *clientPeer) Offer(context.Context) (string, error) {
	return c.describe("actpass", []sdpscan.Section{{Kind: "audio", Mid: "0"}, {Kind: "application", Mid: "1"}, {Kind: "video", Mid: "2"}}), nil
}

func (c *clientPeer) Answer(_ context.Context, offer string) (string, error) {
	var sections []sdpscan.Section
	for s := range sdpscan.Media(bridge.SDP(offer)) {
		sections = append(sections, s)
	}
	return c.describe("active", sections), c.findServer(offer)
}

func (c *clientPeer) Accept(_ context.Context, answer string) error {
	err := c.findServer(answer)
	if err == nil {
		go c.server.Load().connect()
	}
	return err
}

func (c *clientPeer) findServer(sdp string) error {
	_, rest, _ := strings.Cut(sdp, "a=ice-pwd:")
	password, _, _ := strings.Cut(rest, "\r")
	found, ok := c.route.site.engine.peers.Load(password)
	if !ok {
		return fmt.Errorf("no peer connection has the SDP %q", sdp)
	}
	p := found.(*serverPeer)
	p.client.Store(c)
	c.server.Store(p)
	return nil
}

var sdpFormats = map[string]string{
	"audio":       "UDP/TLS/RTP/SAVPF 111\r\na=rtpmap:111 opus/48000/2",
	"video":       "UDP/TLS/RTP/SAVPF 96\r\na=rtpmap:96 VP8/90000",
	"application": "UDP/DTLS/SCTP webrtc-datachannel",
}

const sdpHeader = "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\n"

func (c *clientPeer) describe(setup string, sections []sdpscan.Section) string {
	sdp := sdpHeader
	for _, s := range sections {
		sdp += c.describeSection(s.Kind, s.Mid, "sendrecv", setup, s.Kind)
	}
	return sdp
}

func (c *clientPeer) describeSection(kind, mid, direction, setup, track string) string {
	sdp := fmt.Sprintf("m=%s 9 %s\r\na=mid:%s\r\na=%s\r\na=setup:%s\r\na=ice-ufrag:%p\r\n", kind, sdpFormats[kind], mid, direction, setup, c)
	if kind != "application" {
		sdp += "a=msid:stream " + track + "\r\n"
	}
	return sdp
}

func (c *clientPeer) send(label string, text bool, data []byte) error {
	p := c.server.Load()
	if p == nil || p.Closed() {
		return errUnreachable
	}
	p.Fire(bridge.PeerMessage{Label: label, Text: text, Data: data})
	return nil
}

func (c *clientPeer) Close() error {
	c.closed.Store(true)
	if p := c.server.Load(); p != nil {
		time.AfterFunc(iceTimeout, func() { p.Fire(bridge.PeerChanged{State: bridge.PeerFailed}) })
	}
	return nil
}
