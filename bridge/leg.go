package bridge

import "context"

// maxFeeds is how many publications the peers of one session may be told to
// receive.
const maxFeeds = 2 * MaxPublications

// Receive is the engine's, for what this participant may publish.
func (l *leg) Receive(pub PublicationID, src Source, mids ...string) error {
	if err := l.hold.mayReceive(l, pub, src); err != nil {
		return err
	}
	if err := l.Peer.Receive(pub, src, mids...); err != nil {
		return err
	}
	l.hold.addReceived(l, pub, src)
	return nil
}

// Send is the engine's, for what the room lets this participant receive.
func (l *leg) Send(pub PublicationID, o SendOptions) error {
	if !l.hold.knows(l.ID()) {
		return Errorf(Closed, "the connection is closed")
	}
	if !pub.IsZero() { // the zero id stands for what the room does not know yet
		if err := l.hold.do(Subscribe{ID: pub}); err != nil {
			return err
		}
	}
	err := l.pauseDenied(pub)
	l.hold.addSent(l, pub)
	if err == nil {
		err = l.Peer.Send(pub, o)
	}
	if err != nil {
		l.hold.unsubscribe(l.hold.dropped(l, pub))
		return err
	}
	return nil
}

// Limit is the engine's, within what the room allows.
func (l *leg) Limit(bps int) error { return l.Peer.Limit(l.hold.limit(bps)) }

// Drop ends what Receive or Send began.
func (l *leg) Drop(pub PublicationID) error {
	err := l.Peer.Drop(pub)
	l.hold.unsubscribe(l.hold.dropped(l, pub))
	return err
}

// Restart is the engine's, where it can.
func (l *leg) Restart(ctx context.Context) (SDP, error) {
	r, ok := l.Peer.(Restarter)
	if !ok {
		return "", Errorf(NotSupported, "the peer connection does not support an ICE restart")
	}
	return r.Restart(ctx)
}

// Close closes the peer.
func (l *leg) Close() error {
	gone := l.hold.closed(l)
	err := l.Peer.Close()
	l.hold.unsubscribe(gone)
	return err
}

// mayReceive answers whether this session's client may publish on a peer.
func (h *heldSeat) mayReceive(l *leg, pub PublicationID, src Source) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	any := permissionFor(src, Audio) | permissionFor(src, Video)
	_, known := h.feeds[pub]
	switch {
	case h.over || !h.has(l):
		return Errorf(Closed, "the connection is closed")
	case h.waiting || h.can&any == 0:
		return Errorf(Forbidden, "you are not allowed to publish")
	case !known && len(h.feeds) >= maxFeeds:
		return Errorf(TooMany, "there are too many streams")
	}
	return nil
}

// has reports whether the peer is open. The mutex is held.
func (h *heldSeat) has(l *leg) bool {
	for _, o := range h.peers {
		if o == l {
			return true
		}
	}
	return false
}

// addReceived notes that a publication comes in on a peer.
func (h *heldSeat) addReceived(l *leg, pub PublicationID, src Source) {
	h.mu.Lock()
	f := h.feeds[pub]
	if f == nil {
		f = &feed{pub: Publication{ID: pub, Source: src}}
		h.feeds[pub] = f
	}
	if f.leg != nil {
		delete(f.leg.receives, pub)
	}
	f.leg = l
	l.receives[pub] = struct{}{}
	f.resendGate = true // media may not have known it, or know it from before
	h.mu.Unlock()
	h.gate(f)
}

// addSent notes that a publication goes out on a peer.
func (h *heldSeat) addSent(l *leg, pub PublicationID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, again := l.sends[pub]; !again {
		l.sends[pub] = struct{}{}
		h.subs[pub]++
	}
}

// dropped notes that a publication is not on a peer any more. It returns what no
// peer of the session sends any more.
func (h *heldSeat) dropped(l *leg, pub PublicationID) []PublicationID {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(l.receives, pub)
	if f := h.feeds[pub]; f != nil && f.leg == l {
		if f.leg = nil; !f.published {
			delete(h.feeds, pub)
		}
	}
	if _, sends := l.sends[pub]; !sends {
		return nil
	}
	delete(l.sends, pub)
	delete(l.wishes, pub)
	if h.subs[pub]--; h.subs[pub] > 0 {
		return nil
	}
	delete(h.subs, pub)
	return []PublicationID{pub}
}

// closed notes that a peer is closed. It returns what no peer of the session sends
// any more.
func (h *heldSeat) closed(l *leg) (gone []PublicationID) {
	h.mu.Lock()
	open := false
	for i, o := range h.peers {
		if o == l {
			h.peers = append(h.peers[:i:i], h.peers[i+1:]...)
			h.local.count.peers.Add(-1)
			open = true
			break
		}
	}
	carried := append(sortedIDs(l.receives), sortedIDs(l.sends)...)
	h.mu.Unlock()
	if !open {
		return nil // closed before; the room has been told, or knows
	}
	for _, pub := range carried {
		gone = append(gone, h.dropped(l, pub)...)
	}
	return gone
}

// unsubscribe tells the room what this session does not receive any more.
func (h *heldSeat) unsubscribe(pubs []PublicationID) {
	for _, pub := range pubs {
		_ = h.do(Unsubscribe{ID: pub}) // a seat that is gone receives nothing anyway
	}
}

// connect makes a peer.
func (h *heldSeat) connect(ctx context.Context, o PeerOptions) (Peer, error) {
	id := NewPeerID()
	if err := h.open(id, o.Waits); err != nil {
		return nil, err
	}
	o.MaxBitrate = h.limit(o.MaxBitrate)
	p, err := h.local.cfg.Media.NewPeer(ctx, PeerConfig{
		ID: id, Room: h.room, Owner: h.self,
		Notify:      func(e Event) { h.out.Push(e) },
		AwaitIntake: h.out.awaitIntake,
		PeerOptions: o,
	})
	if err != nil {
		h.opened(id, nil)
		return nil, err
	}
	l := &leg{
		Peer: p, hold: h, detect: o.DetectMute,
		receives: map[PublicationID]struct{}{}, sends: map[PublicationID]struct{}{}, wishes: map[PublicationID]LayerWish{},
	}
	if !h.opened(id, l) {
		_ = p.Close()
		return nil, Errorf(Closed, "you are not in the room any more")
	}
	return l, nil
}
