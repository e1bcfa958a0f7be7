package ahoy

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"log/slog"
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
const shareFailed bridge.NoticeKind = "notice.ahoy.shareFailed"

// publisher manages the stream that the client sends. It has one peer connection, or two while one replaces the
// other. At most one MEDIA_RECEIVE_request is unanswered (PROTOCOL.md 7.2).
type publisher struct {
	membership *membership
	queue      requestQueue
	pub        bridge.PublicationID // zero if nothing is shared
	source     bridge.Source
	request    shareBody
	offered    *peerConn // its offer is unanswered
	current    *peerConn // its offer was answered
	live       bool      // the stream is published in the room
	retried    bool      // the peer connection has failed once, and this is the retry
}

func (pb *publisher) log() *slog.Logger { return pb.membership.handler.conn.Log }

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
func (ms *membership) share(ctx context.Context, m message) (result, error) {
	q, err := decodeBody[shareBody](m)
	if err != nil {
		return result{}, err
	}
	pb := &ms.publisher
	want := dialects.Kinds{bool(q.Audio), bool(q.Video)}
	if want.None() {
		if !maySpeak(ms.me.info().Can) {
			return result{}, bridge.Errorf(bridge.Forbidden, "listeners may not share media")
		}
		return result{then: pb.stop}, nil
	}
	src := bridge.Camera
	if isScreen(ms.me.info().Name) && !want[bridge.Audio] {
		src = bridge.Screen
	}
	if !maySend(ms.me.info().Can, src, want) {
		return result{}, bridge.Errorf(bridge.Forbidden, "you are not allowed to share this media")
	}
	if src != pb.source {
		pb.endStream(ctx) // a publication cannot change its source
	}
	pb.confirmUnsharedAudio(ctx)
	pb.request, pb.source, pb.retried = q, src, false
	if pb.queue.id != "" {
		return result{}, pb.queue.whenFree(ctx, pb.openAndOffer)
	}
	l, offer, err := pb.open(ctx)
	if err != nil {
		return result{}, &bridge.Error{Code: bridge.Internal, Err: err}
	}
	return result{then: func(context.Context) error { return pb.sendOffer(l, offer) }}, nil
}

func (pb *publisher) sharesAudio() bool { return !pb.pub.IsZero() && bool(pb.request.Audio) }

// confirmUnsharedAudio ends a moderator's mute of a client that shares no audio. Only its user starts to share.
func (pb *publisher) confirmUnsharedAudio(ctx context.Context) {
	if !pb.sharesAudio() {
		pb.membership.session.ConfirmOff(ctx, bridge.DeviceOf(bridge.Camera, bridge.Audio))
	}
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
func (pb *publisher) bitrate() int {
	kbit := int(pb.request.MaxVideoBitrate)
	if kbit == 0 {
		kbit = defaultVideoKbit
	}
	bits := kbit * bitsPerKilobit
	if most := pb.membership.room.MaxBitrate; most > 0 {
		bits = min(bits, most)
	}
	return bits
}

// open creates a peer connection and its offer. Opus and VP8 come first, because every dialect can receive them and
// old clients support little else (PROTOCOL.md 7.4).
func (pb *publisher) open(ctx context.Context) (*peerConn, bridge.SDP, error) {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	l := &peerConn{kinds: dialects.Kinds{bool(pb.request.Audio), bool(pb.request.Video)}}
	if pb.pub.IsZero() {
		pb.pub = bridge.NewPublicationID()
	}
	var err error
	l.peer, err = pb.membership.openPeer(ctx, pb, bridge.PeerOptions{
		MaxBitrate: pb.bitrate(), BitrateInSDP: true,
		DetectMute: l.kinds[bridge.Audio], ForAudio: l.kinds[bridge.Audio], Timeout: connectTimeout,
	})
	if err != nil {
		return nil, "", err
	}
	if err = l.peer.Receive(pb.pub, pb.source, l.kinds.Names()...); err == nil {
		var offer bridge.SDP
		if offer, err = l.peer.Offer(ctx); err == nil {
			return l, offer, nil
		}
	}
	pb.membership.closePeer(l.peer)
	return nil, "", err
}

// sendOffer sends a MEDIA_RECEIVE_request.
func (pb *publisher) sendOffer(l *peerConn, offer bridge.SDP) error {
	var raw [32]byte
	rand.Read(raw[:])
	id := hex.EncodeToString(raw[:])
	pb.offered = l
	pb.queue.markSent(id, shareTimeout, func(ctx context.Context) error {
		pb.abandon(ctx, pb.offered, "publishing failed: timed out waiting for the SDP answer")
		return nil
	})
	q := &receiveMedia{SDP: string(offer)}
	q.TransactionID = jsonString(id)
	return pb.membership.handler.send("MEDIA_RECEIVE_request", q)
}

// openAndOffer opens a peer connection for the client's latest share request and sends its offer.
func (pb *publisher) openAndOffer(ctx context.Context) error {
	l, offer, err := pb.open(ctx)
	if err != nil {
		pb.log().Warn("could not create a peer connection for publishing", "err", err)
		if pb.current == nil {
			pb.unpublish(ctx)
		}
		return pb.membership.noteFailure(bridge.NewNotice(shareFailed), err)
	}
	return pb.sendOffer(l, offer)
}

// onReceiveResponse handles MEDIA_RECEIVE_response (PROTOCOL.md 7.2, 7.6). An unsolicited response is ignored.
func (ms *membership) onReceiveResponse(ctx context.Context, m message) error {
	pb := &ms.publisher
	if !pb.queue.markAnswered(m.transaction()) {
		return nil
	}
	if l := pb.offered; l != nil {
		pb.offered = nil
		pb.applyAnswer(ctx, l, m)
	}
	return pb.queue.sendNext(ctx)
}

// applyAnswer applies the client's answer to a peer connection.
func (pb *publisher) applyAnswer(ctx context.Context, l *peerConn, m message) {
	if pb.queue.hasQueued() {
		pb.close(l) // a queued request is about to replace it
		return
	}
	a, err := decodeBody[sdpAnswer](m)
	if err != nil || !a.ok() {
		pb.abandon(ctx, l, "publishing failed: the client refused the offer")
		return
	}
	sdp := plainSDP(a.SDP)
	l.kinds = l.kinds.And(sentKinds(sdp))
	if l.kinds.None() && strings.Contains(string(sdp), "\nm=") {
		pb.close(l)
		pb.endStream(ctx) // the answer sends none of the requested kinds
		return
	}
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	if err := l.peer.Accept(ctx, sdp); err != nil {
		pb.log().Info("could not apply a publisher's SDP answer", "peer", l.peer.ID(), "err", err)
		pb.abandon(ctx, l, "publishing failed: invalid SDP answer")
		return
	}
	pb.close(pb.current)
	pb.current = l
}

// abandon logs why and closes a peer connection. If it was meant to replace another one, that one continues.
func (pb *publisher) abandon(ctx context.Context, l *peerConn, why string) {
	if l == nil {
		return
	}
	pb.log().Info(why, "peer", l.peer.ID())
	if l == pb.offered {
		pb.offered = nil
	}
	if l == pb.current {
		pb.current = nil
	}
	pb.close(l)
	if pb.current == nil && pb.offered == nil {
		pb.unpublish(ctx)
	}
}

// findPeerConn returns the peer connection with the ID, or nil.
func (pb *publisher) findPeerConn(id bridge.PeerID) *peerConn {
	for _, l := range []*peerConn{pb.current, pb.offered} {
		if l != nil && l.peer.ID() == id {
			return l
		}
	}
	return nil
}

// onStateChange implements peerOwner. A failed peer connection is retried once; after a second failure the stream
// ends (PROTOCOL.md 10.2).
func (pb *publisher) onStateChange(ctx context.Context, id bridge.PeerID, s bridge.PeerState) error {
	l := pb.findPeerConn(id)
	if l == nil {
		return nil
	}
	switch s {
	case bridge.PeerConnected:
		pb.schedulePublish(l)
	case bridge.PeerFailed:
		if l != pb.current || pb.retried {
			pb.abandon(ctx, l, "publishing failed: the peer connection failed")
			return nil
		}
		pb.retried = true
		pb.close(l)
		pb.current = nil
		return pb.queue.whenFree(ctx, pb.openAndOffer)
	case bridge.PeerClosed:
		pb.abandon(ctx, l, "publishing stopped: the peer connection was closed")
	}
	return nil
}

// onTrack implements peerOwner. The stream is published when all its tracks have packets, or trackTimeout after
// the first (PROTOCOL.md 7.6).
func (pb *publisher) onTrack(ctx context.Context, e bridge.PeerTrack) error {
	l := pb.findPeerConn(e.Peer)
	if l == nil || !e.Live {
		return nil
	}
	if e.Track == bridge.Video {
		l.received[bridge.Video], l.layers = true, e.Layers
	} else {
		l.received[bridge.Audio] = true
	}
	if l.received.Covers(l.kinds) {
		return pb.publish(ctx, l)
	}
	pb.schedulePublish(l)
	return nil
}

// schedulePublish publishes the stream after trackTimeout at the latest.
func (pb *publisher) schedulePublish(l *peerConn) {
	if l.published || l.cancelWait != nil {
		return
	}
	l.cancelWait = pb.membership.handler.conn.After(trackTimeout, func(ctx context.Context) error {
		return pb.publish(ctx, l)
	})
}

// publish publishes the stream in the room. Publishing the same ID again replaces its state.
func (pb *publisher) publish(ctx context.Context, l *peerConn) error {
	if l != pb.current || l.published {
		return nil
	}
	l.published, pb.retried = true, false
	p := bridge.Publication{ID: pb.pub, Source: pb.source, Layers: l.layers}
	if l.kinds[bridge.Audio] {
		p.Audio = bridge.Live
	}
	if l.kinds[bridge.Video] {
		p.Video = bridge.Live
	}
	if err := pb.membership.session.Do(ctx, bridge.Publish{Publication: p}); err != nil {
		pb.abandon(ctx, l, "publishing failed: the room refused the stream: "+err.Error())
		return pb.membership.noteFailure(bridge.NewNotice(shareFailed), err)
	}
	pb.live = true
	return nil
}

// stop ends the stream at the client's request. An unanswered offer blocks the request queue until it is answered
// or times out.
func (pb *publisher) stop(ctx context.Context) error {
	pb.endStream(ctx)
	return nil
}

// endStream closes the peer connections and unpublishes the stream.
func (pb *publisher) endStream(ctx context.Context) {
	pb.closePeers()
	pb.unpublish(ctx)
}

// closePeers closes the peer connections and drops the queued request.
func (pb *publisher) closePeers() {
	pb.queue.dropQueued()
	pb.close(pb.offered)
	pb.close(pb.current)
	pb.offered, pb.current = nil, nil
}

// unpublish ends the stream in the room. The next stream gets a new ID.
func (pb *publisher) unpublish(ctx context.Context) {
	if pb.live {
		err := pb.membership.session.Do(ctx, bridge.Unpublish{ID: pb.pub})
		if code := bridge.CodeOf(err); err != nil && code != bridge.NotFound && code != bridge.Closed {
			pb.log().Warn("could not unpublish a stream", "err", err)
		}
	}
	pb.live, pb.pub = false, bridge.PublicationID{}
}

// onUnpublished is called when a moderator has ended the stream.
func (pb *publisher) onUnpublished() {
	pb.closePeers()
	pb.live, pb.pub = false, bridge.PublicationID{}
}

// close closes a peer connection. l may be nil.
func (pb *publisher) close(l *peerConn) {
	if l == nil {
		return
	}
	if l.cancelWait != nil {
		l.cancelWait()
	}
	pb.membership.closePeer(l.peer)
}

// end closes the peer connections when the membership ends. The room unpublishes the stream itself.
func (pb *publisher) end() {
	pb.queue.end()
	pb.closePeers()
}
