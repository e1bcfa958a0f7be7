package relay

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/media"
)

// lane is the media connection between this node and another one.
type lane struct {
	node      bridge.NodeID
	id        uint64
	relay     *media.Relay // nil until the local end has been created
	ready     chan struct{}
	ctx       context.Context // canceled when the lane closes
	stop      context.CancelFunc
	initiator bool // this node initiated the lane
	serve     *server

	// Guarded by the mutex of Relays.
	err              error     // why opening failed; set before ready is closed
	used             time.Time // when the lane was last in use
	unreachableSince time.Time // since when the node has been unreachable; zero while it is reachable
	tunneled         bool      // the datagrams travel over the link between the nodes
	leaving          bool      // this node is closing the lane
}

// up reports whether the lane can carry tracks.
func (l *lane) up() bool {
	select {
	case <-l.ready:
		return l.ctx.Err() == nil
	default:
		return false
	}
}

func (r *Relays) newLane(node bridge.NodeID, id uint64, ours bool) *lane {
	l := &lane{node: node, id: id, ready: make(chan struct{}), initiator: ours, used: time.Now()}
	l.ctx, l.stop = context.WithCancel(r.ctx)
	l.serve = newServer(r, l)
	return l
}

// laneTo returns the lane to a node once it is up, and opens it if necessary.
func (r *Relays) laneTo(ctx context.Context, node bridge.NodeID) (*lane, error) {
	r.mu.Lock()
	l := r.lanes[node]
	if l == nil {
		if r.ctx.Err() != nil {
			r.mu.Unlock()
			return nil, r.ctx.Err()
		}
		l = r.newLane(node, rand.Uint64(), true)
		r.lanes[node] = l
		r.tasks.Go(func() { r.open(l) })
	}
	r.mu.Unlock()
	select {
	case <-l.ready:
	case <-l.ctx.Done():
		return nil, bridge.Errorf(bridge.Unavailable, "the media relay to the node was closed")
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return l, l.err
}

// open opens a lane from this end.
func (r *Relays) open(l *lane) {
	ctx, cancel := context.WithTimeout(l.ctx, openTime)
	defer cancel()
	err := r.createRelay(ctx, l)
	var remote link.RelayEnd
	switch {
	case err != nil:
	case r.needsTunnel(l.node):
		remote, err = r.requestTunnel(ctx, l)
	default:
		remote, err = asRelayEnd(r.cfg.Cluster.Ask(ctx, l.node, endOf(l)))
	}
	if err == nil {
		err = r.connect(ctx, l, remote)
	}
	r.finishOpening(l, err)
}

// asRelayEnd checks the response to a RelayEnd.
func asRelayEnd(answer any, err error) (link.RelayEnd, error) {
	end, ok := answer.(link.RelayEnd)
	if err == nil && !ok {
		err = bridge.Errorf(bridge.Internal, "unexpected response to a relay request")
	}
	return end, err
}

// connect runs ICE and DTLS. If they fail over UDP, the next lane to the node is tunneled.
func (r *Relays) connect(ctx context.Context, l *lane, remote link.RelayEnd) error {
	err := l.relay.Connect(ctx, paramsOf(remote))
	r.mu.Lock()
	defer r.mu.Unlock()
	if l.ctx.Err() == nil {
		r.blocked[l.node] = err != nil && !l.tunneled
	}
	return err
}

// createRelay creates the local end of a lane.
func (r *Relays) createRelay(ctx context.Context, l *lane) error {
	relay, err := r.cfg.Media.NewRelay(ctx, media.RelayConfig{
		Peer: string(l.node), Controlling: r.cfg.Cluster.Self() < l.node, Networks: r.networks,
	})
	if err != nil {
		return err
	}
	r.mu.Lock()
	l.relay = relay
	r.counted[relay] = true
	r.mu.Unlock()
	return nil
}

func endOf(l *lane) link.RelayEnd {
	p := l.relay.Params()
	return link.RelayEnd{Relay: l.id, Ufrag: p.Ufrag, Password: p.Password, Candidates: p.Candidates, Fingerprint: p.Fingerprint, Shards: p.Shards}
}

func paramsOf(e link.RelayEnd) media.RelayParams {
	return media.RelayParams{Ufrag: e.Ufrag, Password: e.Password, Candidates: e.Candidates, Fingerprint: e.Fingerprint, Shards: e.Shards}
}

// finishOpening publishes the result of opening a lane, and monitors the lane if it is up.
func (r *Relays) finishOpening(l *lane, err error) {
	r.mu.Lock()
	l.err = err
	began := l.used
	l.used = time.Now()
	r.mu.Unlock()
	wanted := l.ctx.Err() == nil
	if err != nil {
		l.stop() // before ready is closed, so that up never reports true
	}
	close(l.ready)
	if r.cfg.Connected != nil && wanted && bridge.CodeOf(err) != bridge.Exists {
		r.cfg.Connected(l.node, began, err)
	}
	if err != nil {
		if wanted && bridge.CodeOf(err) != bridge.Exists {
			r.count.failed.Add(1)
			r.log.Warn("could not open a media relay to a node", "remote_node", string(l.node), "err", err)
		}
		r.remove(l)
		r.closeLane(l)
		return
	}
	r.count.opened.Add(1)
	r.log.Info("media relay connected", "remote_node", string(l.node))
	r.tasks.Go(func() {
		select {
		case <-l.relay.Done():
			if l.ctx.Err() == nil && !r.isLeaving(l) {
				r.count.lost.Add(1)
				r.log.Warn("media relay connection lost", "remote_node", string(l.node))
			}
		case <-l.ctx.Done():
		}
		r.remove(l)
		r.closeLane(l)
	})
}

// remove removes a lane from the map.
func (r *Relays) remove(l *lane) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lanes[l.node] == l {
		delete(r.lanes, l.node)
	}
}

// closeLane closes a lane and all its tracks.
func (r *Relays) closeLane(l *lane) {
	l.stop()
	r.mu.Lock()
	relay := l.relay
	r.mu.Unlock()
	if relay == nil {
		return
	}
	if err := relay.Close(); err != nil {
		r.log.Debug("could not close a media relay cleanly", "remote_node", string(l.node), "err", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counted[relay] {
		delete(r.counted, relay)
		r.past.add(relay.Stats().RelayCounts)
	}
}

// isLeaving reports whether this node is closing the lane.
func (r *Relays) isLeaving(l *lane) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return l.leaving
}

// sendBye notifies the other node that this node is closing the lane.
func (r *Relays) sendBye(l *lane) {
	r.mu.Lock()
	l.leaving = true
	r.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), time.Second)
	defer cancel()
	if l.up() && r.cfg.Cluster.Usable(l.node) {
		_, _ = r.cfg.Cluster.Ask(ctx, l.node, link.RelayBye{Relay: l.id}) // on an error the other node detects the close itself
	}
}

// closeStaleLanes closes lanes that are idle or whose node is unreachable.
func (r *Relays) closeStaleLanes(now time.Time) {
	r.mu.Lock()
	lanes := slices.Collect(maps.Values(r.lanes))
	maps.DeleteFunc(r.blocked, func(node bridge.NodeID, _ bool) bool { return !r.cfg.Cluster.Usable(node) })
	r.mu.Unlock()
	for _, l := range lanes {
		asked := l.serve.expire(now)
		if l.up() && r.isStale(l, asked, now) {
			r.remove(l)
			r.tasks.Go(func() {
				r.sendBye(l)
				r.closeLane(l)
			})
		}
	}
}

// isStale reports whether a lane should be closed. asked means that the other node is watching a publication.
func (r *Relays) isStale(l *lane, asked bool, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if asked || r.pullers[l.node] != nil {
		l.used = now
	}
	switch {
	case r.cfg.Cluster.Usable(l.node):
		l.unreachableSince = time.Time{}
	case l.unreachableSince.IsZero():
		l.unreachableSince = now
	}
	return now.Sub(l.used) > idleTime || !l.unreachableSince.IsZero() && now.Sub(l.unreachableSince) > unreachableTime
}

// Serve implements link.Handler for relay requests from other nodes.
func (r *Relays) Serve(ctx context.Context, first *link.Envelope, s *link.Stream) {
	defer context.AfterFunc(r.ctx, s.Close)()
	switch body := first.Body.(type) {
	case link.RelayEnd:
		accept := r.acceptLane
		if body.Probe {
			accept = r.acceptProbe
		}
		if err := accept(ctx, body, s); err != nil {
			_ = s.Send(&link.Envelope{Number: first.Number, Err: err})
		}
	case link.RelayBye:
		r.mu.Lock()
		l := r.lanes[s.Peer]
		r.mu.Unlock()
		if l != nil && l.id == body.Relay {
			r.remove(l)
			l.stop()
		}
		_ = s.Send(&link.Envelope{Number: first.Number})
	case link.RelayPull:
		if err := r.servePull(ctx, body, s); err != nil {
			_ = s.Send(&link.Envelope{Number: first.Number, Err: err})
		}
	}
}

// acceptLane opens the local end of a lane that another node initiates. If both nodes initiate concurrently, the
// lane of the node with the smaller ID wins. For a tunneled lane, acceptLane returns when the lane closes.
func (r *Relays) acceptLane(ctx context.Context, q link.RelayEnd, s *link.Stream) error {
	from := s.Peer
	l := r.newLane(from, q.Relay, false)
	r.mu.Lock()
	was := r.lanes[from]
	switch {
	case r.ctx.Err() != nil:
		r.mu.Unlock()
		return bridge.Errorf(bridge.Unavailable, "the server is shutting down")
	case was != nil && was.initiator && !was.up() && r.cfg.Cluster.Self() < from:
		r.mu.Unlock()
		return bridge.Errorf(bridge.Exists, "this node is already opening a relay to the requester")
	}
	r.lanes[from] = l
	r.mu.Unlock()
	if was != nil {
		was.stop() // its remote end is gone, or it lost the tie-break
	}
	var socket net.Conn
	err := r.createRelay(ctx, l)
	if err == nil && q.Tunnel {
		socket, err = r.openTunnelSocket(l, &q)
	}
	if err != nil {
		r.finishOpening(l, err)
		return err
	}
	r.spawn(func() {
		ctx, cancel := context.WithTimeout(l.ctx, openTime)
		defer cancel()
		r.finishOpening(l, r.connect(ctx, l, q))
	})
	end := endOf(l)
	end.Tunnel = q.Tunnel
	_ = s.Send(&link.Envelope{Body: end}) // without the response, the lane fails to connect
	if q.Tunnel {
		r.runTunnel(l, s, socket)
	}
	return nil
}

// servePull serves a puller's stream.
func (r *Relays) servePull(ctx context.Context, first link.RelayPull, s *link.Stream) error {
	r.mu.Lock()
	l := r.lanes[s.Peer]
	r.mu.Unlock()
	if l == nil || l.id != first.Relay {
		return bridge.Errorf(bridge.NotFound, "relay not found")
	}
	wait, cancel := context.WithTimeout(ctx, openTime)
	defer cancel()
	select {
	case <-l.ready:
	case <-wait.Done():
	}
	if !l.up() {
		return bridge.Errorf(bridge.Unavailable, "the relay is not connected")
	}
	if err := l.serve.run(ctx, first, s); err != nil && !errors.Is(err, context.Canceled) {
		r.log.Debug("a node's media request stream ended", "remote_node", string(s.Peer), "err", err)
	}
	return nil
}
