package synth

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"
)

// A Peer is one PeerConnection of a client. Tracks and channels that it is given
// take part in its next offer or answer.
type Peer struct {
	c  *Client
	pc *webrtc.PeerConnection
	wg sync.WaitGroup

	turn   sync.Mutex // one negotiation at a time
	closed bool       // guarded by turn

	came *arrivals // nil: the read time counts as the arrival time

	handshake handshake

	mu        sync.Mutex
	changed   chan struct{} // closed and replaced at every change
	state     webrtc.PeerConnectionState
	stats     map[string]Stats // by stream id, slash, kind
	channels  map[string]*webrtc.DataChannel
	open      map[string]bool
	remb      float64
	delays    map[string][]time.Duration // by kind
	messages  func(label string, text bool, data []byte)
	candidate func(text, mid string, index int)
}

// Peer makes a PeerConnection.
func (c *Client) Peer() (*Peer, error) {
	var came *arrivals
	if c.cfg.Departures != nil {
		came = new(arrivals)
	}
	api, err := c.api(came)
	if err != nil {
		return nil, err
	}
	cfg := webrtc.Configuration{}
	if len(c.cfg.Relay.URLs) > 0 {
		cfg.ICEServers, cfg.ICETransportPolicy = []webrtc.ICEServer{c.cfg.Relay}, webrtc.ICETransportPolicyRelay
	}
	pc, err := api.NewPeerConnection(cfg)
	if err != nil {
		return nil, err
	}
	p := &Peer{
		c: c, pc: pc, came: came, changed: make(chan struct{}), stats: map[string]Stats{},
		delays: map[string][]time.Duration{}, channels: map[string]*webrtc.DataChannel{}, open: map[string]bool{},
	}
	p.handshake.watch(pc)
	pc.OnTrack(p.receive)
	pc.OnDataChannel(p.channel)
	pc.OnConnectionStateChange(func(webrtc.PeerConnectionState) {
		p.update(func() { p.state = pc.ConnectionState() })
	})
	pc.OnICECandidate(p.gathered)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.peers == nil {
		return nil, errors.Join(io.ErrClosedPipe, pc.Close())
	}
	c.peers[p] = true
	return p, nil
}

// update runs change with the lock held and wakes the waiters.
func (p *Peer) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	close(p.changed)
	p.changed = make(chan struct{})
}

// wait waits until met holds; it is called with the lock held.
func (p *Peer) wait(ctx context.Context, what string, met func() bool) error {
	for {
		p.mu.Lock()
		ok, changed := met(), p.changed
		p.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w; got %+v", what, ctx.Err(), p.Stats())
		}
	}
}

// Publish sends the microphone and the camera, on m-lines offered by the other side or on new ones in the next
// offer.
func (p *Peer) Publish(audio, video bool) error {
	if audio {
		if err := p.send(p.c.mic); err != nil {
			return err
		}
	}
	if video {
		return p.send(p.c.camera[0].track, p.c.camera[1:]...)
	}
	return nil
}

// PublishScreen sends the screen.
func (p *Peer) PublishScreen() error { return p.send(p.c.screen.track) }

// renamedTrack is a device's track under another track ID.
type renamedTrack struct {
	*track
	id string
}

// ID implements webrtc.TrackLocal.
func (t renamedTrack) ID() string { return t.id }

// PublishTrack sends the microphone or the camera's first layer on a new m-line, under a track ID. It returns the
// function that stops sending.
func (p *Peer) PublishTrack(id string, video bool) (stop func() error, err error) {
	t := p.c.mic
	if video {
		t = p.c.camera[0].track
	}
	line, err := p.pc.AddTransceiverFromTrack(renamedTrack{t, id}, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly})
	if err != nil {
		return nil, err
	}
	sender := line.Sender()
	p.wg.Go(func() { p.feedback(sender, t) })
	return func() error { return p.pc.RemoveTrack(sender) }, nil
}

func (p *Peer) send(t *track, more ...*layer) error {
	sender, err := p.pc.AddTrack(t)
	if err != nil {
		return err
	}
	for _, l := range more {
		if err := sender.AddEncoding(l.track); err != nil {
			return err
		}
	}
	p.wg.Go(func() { p.feedback(sender, t) })
	for _, l := range more {
		p.wg.Go(func() { p.layerFeedback(sender, l) })
	}
	return nil
}

// Unpublish undoes Publish and PublishScreen.
func (p *Peer) Unpublish() error {
	for _, s := range p.pc.GetSenders() {
		if s.Track() != nil {
			if err := p.pc.RemoveTrack(s); err != nil {
				return err
			}
		}
	}
	return nil
}

// Subscribe asks, in offers of the client's own, for that many audio and video
// tracks beside those that it sends.
func (p *Peer) Subscribe(audio, video int) error {
	for kind, n := range map[webrtc.RTPCodecType]int{webrtc.RTPCodecTypeAudio: audio, webrtc.RTPCodecTypeVideo: video} {
		for range n {
			_, err := p.pc.AddTransceiverFromKind(kind, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *Peer) feedback(s *webrtc.RTPSender, t *track) {
	for {
		packets, _, err := s.ReadRTCP()
		if err != nil {
			return
		}
		p.handleRTCP(packets, t)
	}
}

func (p *Peer) layerFeedback(s *webrtc.RTPSender, l *layer) {
	for {
		packets, _, err := s.ReadSimulcastRTCP(l.rid)
		if err != nil {
			return
		}
		p.handleRTCP(packets, l.track)
	}
}

func (p *Peer) handleRTCP(packets []rtcp.Packet, t *track) {
	for _, packet := range packets {
		switch r := packet.(type) {
		case *rtcp.PictureLossIndication, *rtcp.FullIntraRequest:
			for _, l := range append(p.c.camera[:len(p.c.camera):len(p.c.camera)], p.c.screen) {
				if l.track == t {
					l.key.Store(true)
				}
			}
		case *rtcp.ReceiverReport:
			p.update(func() {
				for _, report := range r.Reports {
					t.report(report.SSRC)
				}
			})
		case *rtcp.ReceiverEstimatedMaximumBitrate:
			p.update(func() { p.remb = float64(r.Bitrate) })
			if p.c.cfg.Follow && len(p.c.camera) == 1 && t == p.c.camera[0].track {
				p.c.allowed.Store(int64(max(1, int(r.Bitrate)-audioRate)))
			}
		}
	}
}

func (p *Peer) receive(t *webrtc.TrackRemote, r *webrtc.RTPReceiver) {
	p.mu.Lock()
	if p.state == webrtc.PeerConnectionStateClosed {
		p.mu.Unlock()
		return
	}
	p.wg.Add(2)
	p.mu.Unlock()
	go func() {
		defer p.wg.Done()
		for {
			if _, _, err := r.ReadRTCP(); err != nil {
				return
			}
		}
	}()
	defer p.wg.Done()
	if t.Kind() == webrtc.RTPCodecTypeVideo {
		_ = p.pc.WriteRTCP([]rtcp.Packet{&rtcp.PictureLossIndication{MediaSSRC: uint32(t.SSRC())}})
	}
	_, codec, _ := strings.Cut(t.Codec().MimeType, "/")
	in := NewReceiver(t.StreamID(), t.Kind().String(), codec, levelID(r))
	in.left, in.OnAudio = p.c.cfg.Departures, p.c.cfg.OnAudio
	buf, asked := make([]byte, 1600), time.Now()
	for {
		n, _, err := t.Read(buf)
		if err != nil {
			return
		}
		packet := &rtp.Packet{}
		if packet.Unmarshal(append([]byte(nil), buf[:n]...)) != nil {
			continue
		}
		if t.Kind() == webrtc.RTPCodecTypeVideo { // a placeholder may precede video in another codec
			_, in.stats.Codec, _ = strings.Cut(t.Codec().MimeType, "/")
		}
		in.unwrap(packet)
		in.Push(packet, p.came.timeOf(packet.SSRC, packet.SequenceNumber))
		p.update(func() {
			p.stats[in.stats.Stream+"/"+in.stats.Kind] = in.stats
			if all := p.delays[in.stats.Kind]; in.delay > 0 && len(all) < maxDelays {
				p.delays[in.stats.Kind] = append(all, in.delay)
			}
		})
		if report := p.c.cfg.OnDelay; report != nil && in.delay > 0 {
			report(in.stats.Kind, in.delay)
		}
		in.delay = 0
		// Request a key frame, like a stalled decoder.
		if now := time.Now(); in.Stuck() && now.Sub(asked) > keyGap {
			asked = now
			_ = p.pc.WriteRTCP([]rtcp.Packet{&rtcp.PictureLossIndication{MediaSSRC: uint32(t.SSRC())}})
		}
	}
}

// levelID is the number of the header extension of audio levels; 0: there is none.
func levelID(r *webrtc.RTPReceiver) uint8 {
	for _, x := range r.GetParameters().HeaderExtensions {
		if x.URI == levelURI {
			return uint8(x.ID)
		}
	}
	return 0
}

// keyGap is the time between two requests for a key frame.
const keyGap = 500 * time.Millisecond

// closeTimeout bounds Peer.Close, because Pion can deadlock if either end closes a connection just after its
// handshake. Such a connection is abandoned with its socket and goroutines.
const closeTimeout = 5 * time.Second

// CloseConnection closes a peer's connection. Only mediatest.PreventDeadlock replaces it.
var CloseConnection = (*webrtc.PeerConnection).GracefulClose

// Close closes the connection, and waits for its goroutines for at most five seconds. It is idempotent.
func (p *Peer) Close() error {
	p.c.mu.Lock()
	delete(p.c.peers, p)
	p.c.mu.Unlock()
	p.update(func() { p.state = webrtc.PeerConnectionStateClosed })
	done := make(chan struct{})
	go func() {
		defer close(done)
		p.turn.Lock()
		p.closed = true
		p.turn.Unlock()
		_ = CloseConnection(p.pc) // an error only means that the remote end was not notified
		p.wg.Wait()
	}()
	select {
	case <-done:
	case <-time.After(closeTimeout):
	}
	return nil
}
