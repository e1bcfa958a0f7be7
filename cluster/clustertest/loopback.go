package clustertest

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"dragoman/cluster"
)

// All hosts of a network share the ports of 127.0.0.1, as the servers of one test process do. A server therefore has
// the same configuration here as on real sockets. Faults apply to the host that has opened the port.

// firstFreePort is privileged, so that a client that uses real sockets by mistake reaches no other test's server.
const firstFreePort = 700

func loopback() netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, 1}) }

// Sockets returns the network for a whole server. It opens the gossip port, which Kill closes.
func (h *Host) Sockets() cluster.Network {
	return cluster.Network{
		Gossip: h.Gossip(),
		Listen: func(_ context.Context, _, address string) (net.Listener, error) { return h.ListenLoopback(address) },
		Dial:   func(ctx context.Context, _, address string) (net.Conn, error) { return h.Dial(ctx, address) },
	}
}

// ListenLoopback accepts connections on a port of 127.0.0.1. Port 0 picks an unused one.
func (h *Host) ListenLoopback(address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil || at.Addr() != loopback() {
		return nil, fmt.Errorf("listen on %s: %w", address, syscall.EADDRNOTAVAIL)
	}
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	port := at.Port()
	if port == 0 {
		port = firstFreePort + uint16(len(h.net.owners))
	}
	if owner := h.net.owners[port]; owner != nil && owner.listeners[port] != nil {
		return nil, fmt.Errorf("listen on %s: %w", address, syscall.EADDRINUSE)
	}
	h.net.owners[port] = h
	return h.addListener(netip.AddrPortFrom(loopback(), port)), nil
}

// DialContext is DialFrom for a client at 127.0.0.1.
func (h *Host) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	return h.DialFrom(ctx, loopback(), address)
}

// DialFrom connects a client that has the given address. It takes a round trip, so that the clock advances between a
// test's requests.
func (h *Host) DialFrom(ctx context.Context, from netip.Addr, address string) (net.Conn, error) {
	<-time.After(2 * latency)
	return h.dial(ctx, from, address)
}

// Offer passes the server's end of a connection to a listener of the host. The network's faults do not apply to it.
func (h *Host) Offer(ctx context.Context, port uint16, c net.Conn) error {
	h.net.mu.Lock()
	l := h.listeners[port]
	h.net.mu.Unlock()
	if l == nil {
		return syscall.ECONNREFUSED
	}
	return l.Offer(ctx, c)
}
