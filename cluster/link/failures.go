package link

import (
	"cmp"
	"errors"
	"net"
	"time"

	"dragoman/bridge"
)

// ErrStalled is the cause of a link failure in which small packets arrive. The first message of TLS fills a packet.
var ErrStalled = errors.New("TCP connects, but the handshake stalls: large packets are lost because of a wrong MTU, or the node hangs")

var errNotDialed = errors.New("the remote node has not connected; its log has the cause")

const (
	failureCheckBeats = 5  // heartbeat intervals between two checks of the links
	firstWarningCheck = 4  // gossip removes a failed node sooner
	checksPerWarning  = 12 // a minute
)

// hasStalled reports whether a failed handshake has timed out at either end. The other end's timeout arrives as a reset.
func hasStalled(started time.Time) bool { return time.Since(started) >= dialTime*9/10 }

// recordFailure stores why the direct link to a peer has failed.
func (m *Mesh) recordFailure(p *peer, err error) {
	if e, ok := errors.AsType[*bridge.Error](err); ok && e.Err != nil {
		err = e.Err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	p.failure = err
}

// recordHandshakeFailure is recordFailure for an accepted connection, which only its address can identify.
func (m *Mesh) recordHandshakeFailure(from net.Addr, err error) {
	caller, _, _ := net.SplitHostPort(from.String()) // an invalid address matches no peer
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.peers {
		if host, _, _ := net.SplitHostPort(p.Addr); host == caller && p.ID < m.cfg.Self {
			p.failure = err
		}
	}
}

// logFailures warns of the direct links that stay down or break repeatedly, until the mesh is closed.
func (m *Mesh) logFailures() {
	interval := failureCheckBeats * m.cfg.Beat
	for bridge.Sleep(m.ctx, interval) {
		for p, err := range m.checkFailures(interval) {
			m.cfg.Log.Warn("cluster link keeps failing", "remote_node", string(p.ID), "addr", p.Addr, "err", err)
		}
	}
}

// checkFailures counts a failed check for each link that has not lasted the interval, and returns those that are due a warning.
func (m *Mesh) checkFailures(interval time.Duration) map[Peer]error {
	m.mu.Lock()
	defer m.mu.Unlock()
	due := map[Peer]error{}
	for _, p := range m.peers {
		if p.direct != nil && time.Since(p.direct.since) >= interval {
			p.failedChecks, p.failure = 0, nil
			continue
		}
		p.failedChecks++
		if p.failedChecks%checksPerWarning == firstWarningCheck {
			due[p.Peer] = cmp.Or(p.failure, errNotDialed)
		}
	}
	return due
}
