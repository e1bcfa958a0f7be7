package relay

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// A tunneled lane is for nodes that cannot reach each other's media port. Each end gives its ICE agent a local UDP
// socket as the only remote candidate, and a link stream carries the datagrams between the two sockets. The media
// engine needs no second transport, and the firewall no further port.

// tunnelBuffer is the requested receive buffer of a tunnel's socket, in bytes. It is the tunnel's only queue: the
// kernel drops what does not fit, and the receiving node requests a retransmission.
const tunnelBuffer = 2 << 20

// needsTunnel reports whether UDP to a node is expected to fail.
func (r *Relays) needsTunnel(node bridge.NodeID) bool {
	detoured := r.cfg.Cluster.Detoured(node)
	r.mu.Lock()
	defer r.mu.Unlock()
	return detoured || r.blocked[node]
}

// requestTunnel asks a lane's node for a tunnel, starts it, and returns the remote parameters to connect to.
func (r *Relays) requestTunnel(ctx context.Context, l *lane) (link.RelayEnd, error) {
	s, err := r.cfg.Cluster.Open(l.ctx, l.node)
	if err != nil {
		return link.RelayEnd{}, err
	}
	defer context.AfterFunc(ctx, s.Close)()
	q := endOf(l)
	q.Tunnel = true
	remote, err := asRelayEnd(s.Ask(q))
	var socket net.Conn
	if err == nil {
		socket, err = r.openTunnelSocket(l, &remote)
	}
	if socket == nil {
		s.Close()
		return remote, err
	}
	context.AfterFunc(l.ctx, func() { _ = socket.Close() }) // spawn does nothing during Close
	r.spawn(func() { r.runTunnel(l, s, socket) })
	r.spawn(func() { r.probeUntilDirect(l) })
	return remote, nil
}

// openTunnelSocket opens a socket that is connected to this node's media port, and makes it remote's only candidate.
func (r *Relays) openTunnelSocket(l *lane, remote *link.RelayEnd) (net.Conn, error) {
	for _, candidate := range l.relay.Params().Candidates {
		fields := strings.Fields(candidate) // RFC 8839, 5.1
		if len(fields) < 6 || fields[2] != "udp" {
			continue
		}
		to, err := net.ResolveUDPAddr("udp", net.JoinHostPort(fields[4], fields[5]))
		if err != nil {
			continue
		}
		socket, err := net.DialUDP("udp", &net.UDPAddr{IP: to.IP}, to) // fails for an advertised address that is not local
		if err != nil {
			continue
		}
		_ = socket.SetReadBuffer(tunnelBuffer) // the default size works, with more retransmissions
		remote.Candidates = []string{fmt.Sprintf("1 1 udp %s %s %d typ host", fields[3], to.IP, socket.LocalAddr().(*net.UDPAddr).Port)}
		r.mu.Lock()
		l.tunneled = true
		r.mu.Unlock()
		r.log.Warn("UDP to a cluster node is blocked; tunneling media through the cluster link", "remote_node", string(l.node))
		return socket, nil
	}
	return nil, bridge.Errorf(bridge.Unavailable, "cannot tunnel media: no local UDP socket reaches the media port")
}

// runTunnel copies datagrams until the lane or the stream ends, and then closes both.
func (r *Relays) runTunnel(l *lane, s *link.Stream, socket net.Conn) {
	defer l.stop()
	defer context.AfterFunc(l.ctx, s.Close)()
	s.Splice(socket, r.spawn)
}

// probeUntilDirect closes a tunneled lane once UDP works again. The pullers then open a direct lane.
func (r *Relays) probeUntilDirect(l *lane) {
	for bridge.Sleep(l.ctx, probeInterval) {
		if r.probe(l) == nil {
			r.log.Info("UDP to a cluster node works again; closing the media tunnel", "remote_node", string(l.node))
			r.remove(l)
			l.stop() // the other end closes with the tunnel's stream
		}
	}
}

// probe connects a relay without tracks over UDP, and closes it.
func (r *Relays) probe(tunneled *lane) error {
	l := r.newLane(tunneled.node, 0, true)
	defer r.closeLane(l)
	ctx, cancel := context.WithTimeout(tunneled.ctx, openTime)
	defer cancel()
	if err := r.createRelay(ctx, l); err != nil {
		return err
	}
	q := endOf(l)
	q.Probe = true
	remote, err := asRelayEnd(r.cfg.Cluster.Ask(ctx, l.node, q))
	if err != nil {
		return err
	}
	return l.relay.Connect(ctx, paramsOf(remote))
}

// acceptProbe runs the other end of probe.
func (r *Relays) acceptProbe(ctx context.Context, q link.RelayEnd, s *link.Stream) error {
	l := r.newLane(s.Peer, q.Relay, false)
	if err := r.createRelay(ctx, l); err != nil {
		l.stop()
		return err
	}
	r.spawn(func() {
		defer r.closeLane(l)
		ctx, cancel := context.WithTimeout(l.ctx, openTime)
		defer cancel()
		if l.relay.Connect(ctx, paramsOf(q)) == nil {
			select { // the other end may still need retransmissions of the handshake
			case <-l.relay.Done():
			case <-ctx.Done():
			}
		}
	})
	return s.Send(&link.Envelope{Body: endOf(l)})
}

// Tunneled returns the nodes whose media is tunneled through the cluster link, sorted by ID.
func (r *Relays) Tunneled() (nodes []bridge.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for node, l := range r.lanes {
		if l.tunneled && l.up() {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}
