package ahoy

import (
	"context"
	"log/slog"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
)

// receiver manages the client's subscription to one member. It has one peer connection, or two while one replaces
// the other. At most one SDP_request is unanswered, because all of them have the same transactionID (PROTOCOL.md
// 7.3).
type receiver struct {
	membership *membership
	id         string // memberID
	queue      requestQueue
	current    *receiverConn // its offer was answered; nil if nothing is received
	offered    *receiverConn // its offer is unanswered; nil if there is none or the client has unsubscribed
	hinted     bool          // the extra MEDIA_indication of onOfferTimeout was sent
}

func (r *receiver) log() *slog.Logger { return r.membership.handler.conn.Log }

// receiverConn is a peer connection that carries a member's media to the client.
type receiverConn struct {
	peer  bridge.Peer
	kinds dialects.Kinds
}

// media handles MEDIA_request (PROTOCOL.md 4.5). The response comes before the offers.
func (ms *membership) media(_ context.Context, m message) (result, error) {
	q, err := decodeBody[mediaBody](m)
	if err != nil {
		return result{}, err
	}
	if q.Members == nil {
		return result{}, bridge.Errorf(bridge.BadRequest, "members is missing")
	}
	return result{then: func(ctx context.Context) error {
		for _, w := range dialects.PutTalkersFirst(*q.Members, ms.isTalking) {
			if err := ms.subscribe(ctx, w); err != nil {
				return err
			}
		}
		return nil
	}}, nil
}

func (ms *membership) isTalking(w mediaEntry) bool {
	m := ms.findMember(w.MemberID)
	return m != nil && m.talking
}

// subscribe applies one entry of a MEDIA_request. Unknown members and the client's own member are ignored.
func (ms *membership) subscribe(ctx context.Context, w mediaEntry) error {
	m := ms.findMember(w.MemberID)
	if m == nil || m == ms.me {
		return nil
	}
	want := dialects.Kinds{bool(w.Audio), bool(w.Video)}
	r := ms.receivers[w.MemberID]
	switch {
	case want.None():
		if r != nil {
			r.queue.dropQueued()
			r.close()
		}
		return nil
	case want.And(m.sharedKinds()).None():
		return nil // the client requests again when the member shares media
	case r == nil:
		r = &receiver{membership: ms, id: w.MemberID, queue: requestQueue{conn: ms.handler.conn}}
		ms.receivers[w.MemberID] = r
	}
	return r.queue.whenFree(ctx, func(ctx context.Context) error { return r.queueOffer(ctx, m, want) })
}

// queueOffer calls sendOffer in the offer's turn.
func (r *receiver) queueOffer(ctx context.Context, m *member, want dialects.Kinds) error {
	return r.membership.handler.conn.QueueOffer(ctx, dialects.Offer{
		Key: r, Session: r.membership.session, Urgent: func() bool { return m.talking },
		Send: func(ctx context.Context) (bridge.Peer, error) {
			if err := r.sendOffer(ctx, m, want); err != nil || r.offered == nil {
				return nil, err
			}
			return r.offered.peer, nil
		},
	})
}

// sharedKinds returns the kinds that the member shares.
func (m *member) sharedKinds() dialects.Kinds {
	return dialects.Kinds{m.stream.audio != bridge.Absent, m.stream.video != bridge.Absent}
}

// sendOffer offers the requested tracks that the member shares on a new peer connection. The previous one
// continues until the client answers.
func (r *receiver) sendOffer(ctx context.Context, m *member, want dialects.Kinds) error {
	want = want.And(m.sharedKinds())
	if want.None() {
		r.close()
		return nil
	}
	offer, err := r.open(ctx, m, want)
	if err != nil {
		r.log().Debug("could not create a peer connection for a subscription", "member", m.info().ID, "err", err)
		r.close()
		return r.membership.noteFailure(bridge.NewNotice("notice.ahoy.receiveFailed", "name", notice.Subject(m.name())), err)
	}
	r.queue.markSent(r.id, answerTimeout, func(context.Context) error { return r.onOfferTimeout(m) })
	q := &sendMedia{Member: m.ref(), SDP: string(offer)}
	q.TransactionID = jsonString(r.id)
	return r.membership.handler.send("SDP_request", q)
}

// onOfferTimeout abandons an unanswered offer. After two quick requests, one client takes the first offer as the
// reply to both and ignores the second. If that client then lacks a track, one MEDIA_indication makes it request
// the media again.
func (r *receiver) onOfferTimeout(m *member) error {
	missed := r.offered
	r.drop(&r.offered)
	lacksTracks := missed != nil && r.current != nil && !r.current.kinds.Covers(missed.kinds)
	if !lacksTracks || r.hinted {
		return nil
	}
	r.hinted = true
	return r.membership.sendMediaIndication(m)
}

func (r *receiver) open(ctx context.Context, m *member, want dialects.Kinds) (bridge.SDP, error) {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	// No message announces that a camera is off, so the video would freeze without a placeholder.
	peer, err := r.membership.openPeer(ctx, r, bridge.PeerOptions{
		Timeout: connectTimeout, Placeholder: true, ReduceVideo: true, ForAudio: want[bridge.Audio],
	})
	if err != nil {
		return "", err
	}
	r.offered = &receiverConn{peer, want}
	o := bridge.SendOptions{NoAudio: !want[bridge.Audio], NoVideo: !want[bridge.Video], Stream: r.id}
	if err := peer.Send(m.stream.id, o); err != nil {
		return "", err
	}
	return peer.Offer(ctx)
}

// onSDPResponse handles SDP_response (PROTOCOL.md 7.3). An unsolicited response is ignored.
func (ms *membership) onSDPResponse(ctx context.Context, m message) error {
	id := m.transaction()
	r := ms.receivers[id]
	if r == nil || !r.queue.markAnswered(id) {
		return nil
	}
	if r.offered != nil { // nil if the client has unsubscribed in the meantime
		r.applyAnswer(ctx, m)
	}
	return r.queue.sendNext(ctx)
}

// applyAnswer applies the client's answer, even if a queued request is about to replace the peer connection,
// because the client may never answer that request.
func (r *receiver) applyAnswer(ctx context.Context, m message) {
	a, err := decodeBody[sdpAnswer](m)
	if err == nil && a.ok() {
		ctx, cancel := context.WithTimeout(ctx, engineTimeout)
		defer cancel()
		if err = r.offered.peer.Accept(ctx, plainSDP(a.SDP)); err == nil {
			r.drop(&r.current)
			r.current, r.offered, r.hinted = r.offered, nil, false
			return
		}
	}
	r.log().Info("subscription failed: the client's SDP answer is a refusal or invalid", "peer", r.offered.peer.ID(), "err", err)
	r.drop(&r.offered)
}

// onStateChange implements peerOwner. A failed peer connection is not retried; the client can request the media
// again.
func (r *receiver) onStateChange(_ context.Context, id bridge.PeerID, s bridge.PeerState) error {
	if s != bridge.PeerFailed && s != bridge.PeerClosed {
		return nil
	}
	for _, c := range []**receiverConn{&r.current, &r.offered} {
		if *c != nil && (*c).peer.ID() == id {
			r.drop(c)
		}
	}
	return nil
}

// onTrack implements peerOwner.
func (*receiver) onTrack(context.Context, bridge.PeerTrack) error { return nil }

// drop closes the peer connection *c, if any, and sets *c to nil.
func (r *receiver) drop(c **receiverConn) {
	if *c != nil {
		r.membership.closePeer((*c).peer)
		*c = nil
	}
}

// close closes both peer connections, and discards an offer that waits for its turn.
func (r *receiver) close() {
	r.membership.handler.conn.TakeOffer(r)
	r.drop(&r.current)
	r.drop(&r.offered)
}

// end discards the pending requests and closes the peer connections.
func (r *receiver) end() {
	r.queue.end()
	r.close()
}
