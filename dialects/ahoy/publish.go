package ahoy

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Timeouts of the media setup.
const (
	engineTimeout  = 10 * time.Second // for the engine to create an offer or apply an answer
	answerTimeout  = 10 * time.Second // for the response to SDP_request (PROTOCOL.md 7.3)
	shareTimeout   = 30 * time.Second // for the response to MEDIA_RECEIVE_request, which waits for the camera prompt
	connectTimeout = 30 * time.Second // for the transport to connect (PROTOCOL.md 7.5)
	trackTimeout   = time.Second      // from the first track or the connected transport to the remaining track
)

// shareFailed is the start of the note about a stream that could not be published.
const shareFailed = "Your media could not be shared"

// publisher manages the stream that the client sends. It has one peer connection, or two while one replaces the
// other. At most one MEDIA_RECEIVE_request is unanswered (PROTOCOL.md 7.2).
type publisher struct {
	t       *membership
	queue   requestQueue
	pub     bridge.PublicationID // zero if nothing is shared
	source  bridge.Source
	request shareBody
	offered *peerConn // its offer is unanswered
	current *peerConn // its offer was answered
	live    bool      // the stream is published in the room
	retried bool      // the peer connection has failed once, and this is the retry
}

// peerConn is a peer connection on which the client publishes.
type peerConn struct {
	peer       bridge.Peer
	kinds      dialects.Kinds // the requested kinds; after the answer, the negotiated ones
	received   dialects.Kinds // the kinds whose first packet has arrived
	layers     []bridge.Layer
	published  bool   // its tracks were published in the room
	cancelWait func() // cancels the wait for the second track; may be nil
}

// share handles MEDIA_SHARE_request (PROTOCOL.md 4.4).
func (t *membership) share(ctx context.Context, m message) (result, error) {
	q, err := decodeBody[shareBody](m)
	if err != nil {
		return result{}, err
	}
	g := &t.publisher
	want := dialects.Kinds{bool(q.Audio), bool(q.Video)}
	if want.None() {
		if !maySpeak(t.me.info().Can) {
			return result{}, bridge.Errorf(bridge.Forbidden, "listeners may not share media")
		}
		return result{then: g.stop}, nil
	}
	src := bridge.Camera
	if isScreen(t.me.info().Name) && !want[bridge.Audio] {
		src = bridge.Screen
	}
	if !maySend(t.me.info().Can, src, want) {
		return result{}, bridge.Errorf(bridge.Forbidden, "you are not allowed to share this media")
	}
	if src != g.source {
		g.endStream(ctx) // a publication cannot change its source
	}
	g.request, g.source, g.retried = q, src, false
	if g.queue.id != "" {
		return result{}, g.queue.whenFree(ctx, g.openAndOffer)
	}
	l, offer, err := g.open(ctx)
	if err != nil {
		return result{}, &bridge.Error{Code: bridge.Internal, Err: err}
	}
	return result{then: func(context.Context) error { return g.sendOffer(l, offer) }}, nil
}

// maySend reports whether the permissions allow all kinds of the source.
func maySend(can bridge.Permissions, src bridge.Source, k dialects.Kinds) bool {
	var need bridge.Permissions
	switch {
	case src == bridge.Screen:
		need = bridge.PublishScreen
	case k[bridge.Audio] && k[bridge.Video]:
		need = bridge.PublishAudio | bridge.PublishVideo
	case k[bridge.Audio]:
		need = bridge.PublishAudio
	default:
		need = bridge.PublishVideo
	}
	return can.Has(need)
}

// bitrate returns the effective video limit in bit/s (PROTOCOL.md 4.4).
func (g *publisher) bitrate() int {
	kbit := int(g.request.MaxVideoBitrate)
	if kbit == 0 {
		kbit = defaultVideoKbit
	}
	bits := kbit * bitsPerKilobit
	if most := g.t.room.MaxBitrate; most > 0 {
		bits = min(bits, most)
	}
	return bits
}

// open creates a peer connection and its offer. It offers Opus and VP8, because every dialect can receive them and
// old clients support little else (PROTOCOL.md 7.4).
func (g *publisher) open(ctx context.Context) (*peerConn, bridge.SDP, error) {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	l := &peerConn{kinds: dialects.Kinds{bool(g.request.Audio), bool(g.request.Video)}}
	if g.pub.IsZero() {
		g.pub = bridge.NewPublicationID()
	}
	var err error
	l.peer, err = g.t.openPeer(ctx, g, bridge.PeerOptions{
		MaxBitrate: g.bitrate(), DetectMute: l.kinds[bridge.Audio], Timeout: connectTimeout,
	})
	if err != nil {
		return nil, "", err
	}
	if err = l.peer.Receive(g.pub, g.source, l.kinds.Names()...); err == nil {
		var offer bridge.SDP
		if offer, err = l.peer.Offer(ctx); err == nil {
			return l, offer, nil
		}
	}
	g.t.closePeer(l.peer)
	return nil, "", err
}

// sendOffer sends a MEDIA_RECEIVE_request.
func (g *publisher) sendOffer(l *peerConn, offer bridge.SDP) error {
	var raw [32]byte
	rand.Read(raw[:])
	id := hex.EncodeToString(raw[:])
	g.offered = l
	g.queue.markSent(id, shareTimeout, func(ctx context.Context) error {
		g.abandon(ctx, g.offered, "publishing failed: timed out waiting for the SDP answer")
		return nil
	})
	q := &receiveMedia{SDP: string(offer)}
	q.TransactionID = jsonString(id)
	return g.t.s.send("MEDIA_RECEIVE_request", q)
}

// openAndOffer opens a peer connection for the client's latest share request and sends its offer.
func (g *publisher) openAndOffer(ctx context.Context) error {
	l, offer, err := g.open(ctx)
	if err != nil {
		g.t.s.c.Log.Warn("could not create a peer connection for publishing", "err", err)
		if g.current == nil {
			g.unpublish(ctx)
		}
		return g.t.noteFailure(shareFailed, err)
	}
	return g.sendOffer(l, offer)
}

// onReceiveResponse handles MEDIA_RECEIVE_response (PROTOCOL.md 7.2, 7.6). An unsolicited response is ignored.
func (t *membership) onReceiveResponse(ctx context.Context, m message) error {
	g := &t.publisher
	if !g.queue.markAnswered(m.transaction()) {
		return nil
	}
	if l := g.offered; l != nil {
		g.offered = nil
		g.applyAnswer(ctx, l, m)
	}
	return g.queue.sendNext(ctx)
}

// applyAnswer applies the client's answer to a peer connection.
func (g *publisher) applyAnswer(ctx context.Context, l *peerConn, m message) {
	if g.queue.hasQueued() {
		g.close(l) // a queued request is about to replace it
		return
	}
	a, err := decodeBody[sdpAnswer](m)
	if err != nil || !a.ok() {
		g.abandon(ctx, l, "publishing failed: the client refused the offer")
		return
	}
	sdp := plainSDP(a.SDP)
	l.kinds = l.kinds.And(sentKinds(sdp))
	if l.kinds.None() && strings.Contains(string(sdp), "\nm=") {
		g.close(l)
		g.endStream(ctx) // the answer sends none of the requested kinds
		return
	}
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	if err := l.peer.Accept(ctx, sdp); err != nil {
		g.t.s.c.Log.Info("could not apply a publisher's SDP answer", "peer", l.peer.ID(), "err", err)
		g.abandon(ctx, l, "publishing failed: invalid SDP answer")
		return
	}
	g.close(g.current)
	g.current = l
}

// abandon logs why and closes a peer connection. If it was meant to replace another one, that one continues.
func (g *publisher) abandon(ctx context.Context, l *peerConn, why string) {
	if l == nil {
		return
	}
	g.t.s.c.Log.Info(why, "peer", l.peer.ID())
	if l == g.offered {
		g.offered = nil
	}
	if l == g.current {
		g.current = nil
	}
	g.close(l)
	if g.current == nil && g.offered == nil {
		g.unpublish(ctx)
	}
}

// findPeerConn returns the peer connection with the ID, or nil.
func (g *publisher) findPeerConn(id bridge.PeerID) *peerConn {
	for _, l := range []*peerConn{g.current, g.offered} {
		if l != nil && l.peer.ID() == id {
			return l
		}
	}
	return nil
}

// onStateChange implements peerOwner. A failed peer connection is retried once; after a second failure the stream
// ends (PROTOCOL.md 10.2).
func (g *publisher) onStateChange(ctx context.Context, id bridge.PeerID, s bridge.PeerState) error {
	l := g.findPeerConn(id)
	if l == nil {
		return nil
	}
	switch s {
	case bridge.PeerConnected:
		g.schedulePublish(l)
	case bridge.PeerFailed:
		if l != g.current || g.retried {
			g.abandon(ctx, l, "publishing failed: the peer connection failed")
			return nil
		}
		g.retried = true
		g.close(l)
		g.current = nil
		return g.queue.whenFree(ctx, g.openAndOffer)
	case bridge.PeerClosed:
		g.abandon(ctx, l, "publishing stopped: the peer connection was closed")
	}
	return nil
}

// onTrack implements peerOwner. The stream is published when all its tracks have packets, or trackTimeout after
// the first (PROTOCOL.md 7.6).
func (g *publisher) onTrack(ctx context.Context, e bridge.PeerTrack) error {
	l := g.findPeerConn(e.Peer)
	if l == nil || !e.Live {
		return nil
	}
	if e.Track == bridge.Video {
		l.received[bridge.Video], l.layers = true, e.Layers
	} else {
		l.received[bridge.Audio] = true
	}
	if l.received.Covers(l.kinds) {
		return g.publish(ctx, l)
	}
	g.schedulePublish(l)
	return nil
}

// schedulePublish publishes the stream after trackTimeout at the latest.
func (g *publisher) schedulePublish(l *peerConn) {
	if l.published || l.cancelWait != nil {
		return
	}
	l.cancelWait = g.t.s.c.After(trackTimeout, func(ctx context.Context) error {
		return g.publish(ctx, l)
	})
}

// publish publishes the stream in the room. Publishing the same ID again replaces its state.
func (g *publisher) publish(ctx context.Context, l *peerConn) error {
	if l != g.current || l.published {
		return nil
	}
	l.published, g.retried = true, false
	p := bridge.Publication{ID: g.pub, Source: g.source, Layers: l.layers}
	if l.kinds[bridge.Audio] {
		p.Audio = bridge.Live
	}
	if l.kinds[bridge.Video] {
		p.Video = bridge.Live
	}
	if err := g.t.session.Do(ctx, bridge.Publish{Publication: p}); err != nil {
		g.abandon(ctx, l, "publishing failed: the room refused the stream: "+err.Error())
		return g.t.noteFailure(shareFailed, err)
	}
	g.live = true
	return nil
}

// stop ends the stream at the client's request. An unanswered offer blocks the request queue until it is answered
// or times out.
func (g *publisher) stop(ctx context.Context) error {
	g.endStream(ctx)
	return nil
}

// endStream closes the peer connections and unpublishes the stream.
func (g *publisher) endStream(ctx context.Context) {
	g.closePeers()
	g.unpublish(ctx)
}

// closePeers closes the peer connections and drops the queued request.
func (g *publisher) closePeers() {
	g.queue.dropQueued()
	g.close(g.offered)
	g.close(g.current)
	g.offered, g.current = nil, nil
}

// unpublish ends the stream in the room. The next stream gets a new ID.
func (g *publisher) unpublish(ctx context.Context) {
	if g.live {
		err := g.t.session.Do(ctx, bridge.Unpublish{ID: g.pub})
		if code := bridge.CodeOf(err); err != nil && code != bridge.NotFound && code != bridge.Closed {
			g.t.s.c.Log.Warn("could not unpublish a stream", "err", err)
		}
	}
	g.live, g.pub = false, bridge.PublicationID{}
}

// onUnpublished is called when a moderator has ended the stream.
func (g *publisher) onUnpublished() {
	g.closePeers()
	g.live, g.pub = false, bridge.PublicationID{}
}

// close closes a peer connection. l may be nil.
func (g *publisher) close(l *peerConn) {
	if l == nil {
		return
	}
	if l.cancelWait != nil {
		l.cancelWait()
	}
	g.t.closePeer(l.peer)
}

// end closes the peer connections when the membership ends. The room unpublishes the stream itself.
func (g *publisher) end() {
	g.queue.end()
	g.closePeers()
}
