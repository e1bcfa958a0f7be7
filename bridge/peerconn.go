package bridge

import "context"

// maxOwnPubs is the maximum number of publications that the peers of one session may receive.
const maxOwnPubs = 2 * MaxPublications

// Receive calls the engine's Receive if this participant may publish the source.
func (l *peerConn) Receive(pub PublicationID, src Source, mids ...string) error {
	if err := l.state.mayReceive(l, pub, src); err != nil {
		return err
	}
	if is, err := l.receiveBackup(pub, src, mids); is {
		return err
	}
	if err := l.Peer.Receive(pub, src, mids...); err != nil {
		return err
	}
	l.state.addReceived(l, pub, src)
	return nil
}

// Send calls the engine's Send if the room accepts the subscription.
func (l *peerConn) Send(pub PublicationID, o SendOptions) error {
	if !l.state.hasPeerID(l.ID()) {
		return Errorf(Closed, "the connection is closed")
	}
	if l.state.withholds(pub) {
		return Errorf(Forbidden, "the stream is end-to-end encrypted")
	}
	o.Backups = l.state.backupsOf(pub)
	if !pub.IsZero() { // the zero id is a placeholder for a publication that does not exist yet
		if err := l.state.do(Subscribe{ID: pub}); err != nil {
			return err
		}
	}
	err := l.pauseDenied(pub)
	l.state.addSent(l, pub)
	if err == nil {
		o.Codecs = l.state.codecsOf(pub)
		err = l.Peer.Send(pub, o)
	}
	if err != nil {
		l.state.unsubscribe(l.state.removePublication(l, pub))
	}
	l.setVideoCandidate(pub, err == nil && !o.NoVideo)
	return err
}

// Limit calls the engine's Limit with the bitrate clamped to the room's limit.
func (l *peerConn) Limit(bps int) error {
	l.bitrate = bps
	return l.Peer.Limit(l.state.clampBitrate(bps))
}

// Drop stops receiving or sending a publication.
func (l *peerConn) Drop(pub PublicationID) error {
	err := l.Peer.Drop(pub)
	l.setVideoCandidate(pub, false)
	l.state.unsubscribe(l.state.removePublication(l, pub))
	return err
}

// Restart performs an ICE restart if the engine supports it.
func (l *peerConn) Restart(ctx context.Context) (SDP, error) {
	r, ok := l.Peer.(Restarter)
	if !ok {
		return "", Errorf(NotSupported, "the peer connection does not support an ICE restart")
	}
	return r.Restart(ctx)
}

// Close closes the peer.
func (l *peerConn) Close() error {
	gone := l.state.removePeer(l)
	err := l.Peer.Close()
	l.state.unsubscribe(gone)
	return err
}

// mayReceive returns an error if this session's client may not publish on a peer.
func (h *sessionState) mayReceive(l *peerConn, pub PublicationID, src Source) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	any := permissionFor(src, Audio) | permissionFor(src, Video)
	_, known := h.ownPubs[pub]
	switch {
	case h.over || !h.hasPeer(l):
		return Errorf(Closed, "the connection is closed")
	case h.waiting || h.can&any == 0:
		return Errorf(Forbidden, "you are not allowed to publish")
	case !known && len(h.ownPubs) >= maxOwnPubs:
		return Errorf(TooMany, "there are too many streams")
	}
	return nil
}

// hasPeer reports whether the peer is open. The caller holds the mutex.
func (h *sessionState) hasPeer(l *peerConn) bool {
	for _, o := range h.peers {
		if o == l {
			return true
		}
	}
	return false
}

// addReceived records that a peer receives a publication.
func (h *sessionState) addReceived(l *peerConn, pub PublicationID, src Source) {
	h.mu.Lock()
	f := h.ownPubs[pub]
	if f == nil {
		f = &ownPublication{pub: Publication{ID: pub, Source: src}}
		h.ownPubs[pub] = f
	}
	if f.peer != nil {
		delete(f.peer.receives, pub)
	}
	f.peer = l
	l.receives[pub] = struct{}{}
	f.resendGate = true // the engine may have no gate state for it, or a stale one
	h.mu.Unlock()
	h.updateGates(f)
}

// addSent records that a peer sends a publication.
func (h *sessionState) addSent(l *peerConn, pub PublicationID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, again := l.sends[pub]; !again {
		l.sends[pub] = struct{}{}
		h.subs[pub]++
	}
}

// removePublication records that a peer no longer carries a publication. It returns the publication's id if that
// ended the session's subscription to it.
func (h *sessionState) removePublication(l *peerConn, pub PublicationID) []PublicationID {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(l.receives, pub)
	if f := h.ownPubs[pub]; f != nil && f.peer == l {
		if f.peer = nil; !f.published {
			delete(h.ownPubs, pub)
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
	if _, exists := h.known[pub]; !exists {
		delete(h.denied, pub)
	}
	return []PublicationID{pub}
}

// removePeer records that a peer is closed. It returns the publications that no peer of the session sends any
// more.
func (h *sessionState) removePeer(l *peerConn) (gone []PublicationID) {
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
		return nil // already closed, so the room's subscriptions are up to date
	}
	for _, pub := range carried {
		gone = append(gone, h.removePublication(l, pub)...)
	}
	return gone
}

// unsubscribe notifies the room that this session no longer receives the publications.
func (h *sessionState) unsubscribe(pubs []PublicationID) {
	for _, pub := range pubs {
		_ = h.do(Unsubscribe{ID: pub}) // a removed member has no subscriptions anyway
	}
}

// connect creates a peer.
func (h *sessionState) connect(ctx context.Context, o PeerOptions) (Peer, error) {
	id := NewPeerID()
	if err := h.reservePeer(id, o.Waits); err != nil {
		return nil, err
	}
	bitrate := o.MaxBitrate
	o.MaxBitrate, o.Preferred = h.clampBitrate(o.MaxBitrate), h.codecs
	p, err := h.local.cfg.Media.NewPeer(ctx, PeerConfig{
		ID: id, Room: h.currentRoom(), Owner: h.mediaOwner,
		Notify:      h.push,
		AwaitIntake: func(done <-chan struct{}) { h.outbox().awaitIntake(done) },
		PeerOptions: o,
	})
	if err != nil {
		h.commitPeer(id, nil)
		return nil, err
	}
	l := &peerConn{
		Peer: p, state: h, detect: o.DetectMute, bitrate: bitrate,
		receives: map[PublicationID]struct{}{}, sends: map[PublicationID]struct{}{}, wishes: map[PublicationID]LayerWish{},
	}
	if o.SwitchVideo {
		l.video = &videoSwitch{}
	}
	if !h.commitPeer(id, l) {
		_ = p.Close()
		return nil, Errorf(Closed, "you are not in the room any more")
	}
	return l, nil
}
