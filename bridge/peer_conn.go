package bridge

import (
	"context"
	"slices"
)

// maxOwnPubs is the maximum number of publications that the peers of one session may receive.
const maxOwnPubs = 2 * MaxPublications

// Receive calls the engine's Receive if this participant may publish the source.
func (pc *peerConn) Receive(pub PublicationID, src Source, mids ...string) error {
	if err := pc.state.mayReceive(pc, pub, src); err != nil {
		return err
	}
	if is, err := pc.receiveBackup(pub, src, mids); is {
		return err
	}
	if err := pc.Peer.Receive(pub, src, mids...); err != nil {
		return err
	}
	pc.state.addReceived(pc, pub, src)
	return nil
}

// ReceiveSpare calls the engine's ReceiveSpare if this participant may publish a camera. The gates of the
// publication also apply to its spares.
func (pc *peerConn) ReceiveSpare(pub PublicationID, standby bool) error {
	if err := pc.state.mayReceive(pc, pub, Camera); err != nil {
		return err
	}
	return pc.Peer.ReceiveSpare(pub, standby)
}

// Send calls the engine's Send if the room accepts the subscription.
func (pc *peerConn) Send(pub PublicationID, o SendOptions) error {
	if !pc.state.hasPeerID(pc.ID()) {
		return Errorf(Closed, "the connection is closed")
	}
	if pc.state.withholds(pub) {
		return Errorf(Forbidden, "the stream is end-to-end encrypted")
	}
	o.Backups = pc.state.backupsOf(pub)
	if !pub.IsZero() { // the zero id is a placeholder for a publication that does not exist yet
		if err := pc.state.do(Subscribe{ID: pub}); err != nil {
			return err
		}
	}
	err := pc.pauseDenied(pub)
	pc.state.addSent(pc, pub)
	if err == nil {
		o.Codecs = pc.state.codecsOf(pub)
		o.Screen = pc.state.isScreen(pub)
		err = pc.Peer.Send(pub, o)
	}
	if err != nil {
		pc.state.unsubscribe(pc.state.removePublication(pc, pub))
	} else {
		pc.addReduced(pub, o)
		pc.setAllAudio(pub, o)
	}
	pc.setVideoCandidate(pub, err == nil && !o.NoVideo)
	return err
}

func (st *sessionState) isScreen(pub PublicationID) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.known.Value(pub).video.source == Screen
}

// Limit calls the engine's Limit with the bitrate clamped to the room's limit.
func (pc *peerConn) Limit(bps int) error {
	pc.bitrate = bps
	return pc.Peer.Limit(pc.state.clampBitrate(bps))
}

// Drop stops receiving or sending a publication.
func (pc *peerConn) Drop(pub PublicationID) error {
	err := pc.Peer.Drop(pub)
	pc.setVideoCandidate(pub, false)
	pc.state.unsubscribe(pc.state.removePublication(pc, pub))
	pc.scheduleCameraUpdate()
	return err
}

// Close closes the peer.
func (pc *peerConn) Close() error {
	gone := pc.state.removePeer(pc)
	err := pc.closeMeasured()
	pc.state.unsubscribe(gone)
	pc.scheduleCameraUpdate()
	return err
}

// mayReceive returns an error if this session's client may not publish on a peer.
func (st *sessionState) mayReceive(pc *peerConn, pub PublicationID, src Source) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	any := permissionFor(src, Audio) | permissionFor(src, Video)
	_, known := st.ownPubs[pub]
	switch {
	case st.over || !st.hasPeer(pc):
		return Errorf(Closed, "the connection is closed")
	case st.waiting && !pc.early || st.can&any == 0:
		return Errorf(Forbidden, "you are not allowed to publish").WithReason("refusal.publish")
	case !known && len(st.ownPubs) >= maxOwnPubs:
		return Errorf(TooMany, "there are too many streams")
	}
	return nil
}

// hasPeer reports whether the peer is open. The caller holds the mutex.
func (st *sessionState) hasPeer(pc *peerConn) bool {
	return slices.Contains(st.peers, pc)
}

// addReceived records that a peer receives a publication.
func (st *sessionState) addReceived(pc *peerConn, pub PublicationID, src Source) {
	st.mu.Lock()
	p := st.ownPubs[pub]
	if p == nil {
		p = &ownPublication{pub: Publication{ID: pub, Source: src}}
		st.ownPubs[pub] = p
	}
	if p.peer != nil {
		delete(p.peer.receives, pub)
	}
	p.peer = pc
	pc.receives[pub] = struct{}{}
	p.resendGate = true // the engine may have no gate state for it, or a stale one
	st.mu.Unlock()
	st.updateGates(p)
}

// addSent records that a peer sends a publication.
func (st *sessionState) addSent(pc *peerConn, pub PublicationID) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if _, again := pc.sends[pub]; !again {
		pc.sends[pub] = struct{}{}
		st.subs[pub]++
	}
}

// removePublication records that a peer no longer carries a publication. It returns the publication's id if that
// ended the session's subscription to it.
func (st *sessionState) removePublication(pc *peerConn, pub PublicationID) []PublicationID {
	st.mu.Lock()
	defer st.mu.Unlock()
	delete(pc.receives, pub)
	if p := st.ownPubs[pub]; p != nil && p.peer == pc {
		if p.peer = nil; !p.published {
			delete(st.ownPubs, pub)
		}
	}
	if _, sends := pc.sends[pub]; !sends {
		return nil
	}
	delete(pc.sends, pub)
	delete(pc.wishes, pub)
	delete(pc.reduced, pub)
	pc.removeMixed(pub)
	if st.subs[pub]--; st.subs[pub] > 0 {
		return nil
	}
	delete(st.subs, pub)
	if st.known.Get(pub) == nil {
		delete(st.denied, pub)
	}
	return []PublicationID{pub}
}

// removePeer records that a peer is closed. It returns the publications that no peer of the session sends any
// more.
func (st *sessionState) removePeer(pc *peerConn) (gone []PublicationID) {
	st.mu.Lock()
	open := false
	for i, o := range st.peers {
		if o == pc {
			st.peers = append(st.peers[:i:i], st.peers[i+1:]...)
			st.local.count.peers.Add(-1)
			open = true
			break
		}
	}
	carried := append(sortedIDs(pc.receives), sortedIDs(pc.sends)...)
	st.mu.Unlock()
	if !open {
		return nil // already closed, so the room's subscriptions are up to date
	}
	for _, pub := range carried {
		gone = append(gone, st.removePublication(pc, pub)...)
	}
	return gone
}

// unsubscribe notifies the room that this session no longer receives the publications.
func (st *sessionState) unsubscribe(pubs []PublicationID) {
	for _, pub := range pubs {
		_ = st.do(Unsubscribe{ID: pub}) // a removed member has no subscriptions anyway
	}
}

// connect creates a peer.
func (st *sessionState) connect(ctx context.Context, o PeerOptions) (Peer, error) {
	if o.ForAudio {
		st.evictVideoPeer()
	}
	id := NewPeerID()
	if err := st.reservePeer(id, o.Waits); err != nil {
		return nil, err
	}
	bitrate := o.MaxBitrate
	o.MaxBitrate, o.Preferred = st.clampBitrate(o.MaxBitrate), st.codecs
	p, err := st.local.cfg.Media.NewPeer(ctx, PeerConfig{
		ID: id, Room: st.currentRoom(), Owner: st.mediaOwner, Kind: st.mediaKind,
		Notify:      st.push,
		AwaitIntake: func(done <-chan struct{}) { st.outbox().awaitIntake(done) },
		PeerOptions: o,
	})
	if err != nil {
		st.commitPeer(id, nil)
		return nil, err
	}
	pc := &peerConn{
		Peer: p, state: st, detect: o.DetectMute, early: o.ReceivesEarly, bitrate: bitrate,
		receives: map[PublicationID]struct{}{}, sends: map[PublicationID]struct{}{}, wishes: map[PublicationID]LayerWish{},
	}
	if o.ReduceVideo {
		pc.reduced = map[PublicationID]reducedSend{}
	}
	if o.SwitchVideo {
		pc.video = &videoSwitch{codec: o.VideoCodec}
	}
	if !st.commitPeer(id, pc) {
		_ = p.Close()
		return nil, Errorf(Closed, "you are not in the room any more").WithReason("refusal.notInRoom")
	}
	return pc, nil
}
