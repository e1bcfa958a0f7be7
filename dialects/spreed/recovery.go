package spreed

import (
	"context"
	"encoding/json"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// onPeerCandidate sends a renewed candidate of a call to a page.
func (m *meeting) onPeerCandidate(e bridge.PeerCandidate) error {
	l := m.calls.byPeerID(e.Peer)
	if l == nil || !m.handler.isPage() {
		return nil
	}
	c := wire.ICE{Type: "candidate", SDPMLineIndex: &e.Candidate.Index, SDPMid: e.Candidate.Mid, Candidate: e.Candidate.Text}
	return m.unicast(l.remote, wire.Candidate{To: m.handler.id, Type: wire.TypeCandidate, Candidate: json.RawMessage(toObject(c))})
}

// onPeerPath redials a call that finds no other candidate pair. A manual call would ring, so it is left to recover.
func (m *meeting) onPeerPath(e bridge.PeerPath) error {
	l := m.calls.byPeerID(e.Peer)
	if l == nil || !m.key.automatic() || m.handler.closed {
		return nil
	}
	return m.handler.conn.ReconnectIfSilent(e, func(ctx context.Context) error {
		ctx, cancel := detached(ctx)
		defer cancel()
		return m.calls.handleFailure(ctx, l, "failed")
	})
}

// onClosedByClient handles a peer connection that the client has closed. At a Conference document, a page replaces each
// call whose ICE state was ever "disconnected". A Bye would cross its Offer and end the new call (PROTOCOL.md 14.6).
func (cs *calls) onClosedByClient(ctx context.Context, l *peerConn) error {
	automatic := cs.meeting.key.automatic()
	switch {
	case automatic && cs.handler().isPage():
		return cs.onClientFailure(ctx, l.remote, l)
	case automatic || cs.handler().closed:
		return cs.handleFailure(ctx, l, "failed")
	}
	cs.awaitBye(ctx, l)
	return nil
}

// awaitBye treats a closed manual call as failed only if no Bye follows. A page that hangs up closes its peer connection first.
func (cs *calls) awaitBye(ctx context.Context, l *peerConn) {
	l.stop()
	l.queue.Close()
	l.connected, l.open, l.awaitsBye = false, false, true
	cs.up.chooseSource(ctx)
	l.stop = cs.handler().after(byeTime, func(ctx context.Context) error { return cs.handleFailure(ctx, l, "failed") })
}

// endClosedCalls ends the calls whose Bye cannot arrive, because the socket has closed.
func (cs *calls) endClosedCalls(ctx context.Context) {
	for _, l := range slices.Clone(cs.order) {
		if l.awaitsBye {
			_ = cs.handleFailure(ctx, l, "failed") // there is no client to report an error to
		}
	}
}

// endLostCalls ends the calls whose Offer a resuming client may have lost with its previous connection. It would not
// call their members again.
func (cs *calls) endLostCalls() error {
	if !cs.meeting.key.automatic() {
		return nil
	}
	for _, x := range cs.meeting.listVisible() {
		if cs.conns[x.ID] != nil || cs.meeting.callsDirectly(x) {
			continue
		}
		if err := cs.sendBye(x, ""); err != nil {
			return err
		}
	}
	return nil
}
