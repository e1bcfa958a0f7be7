// Package clustertest provides an in-memory network for cluster tests: a transport for the real memberlist, and
// connections for links. It simulates packet loss, partitions and host crashes. In a synctest bubble it runs on
// virtual time.
package clustertest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"
)

// latency is the one-way latency of a gossip packet.
const latency = time.Millisecond

// Network connects simulated hosts. mu guards the fields below it.
type Network struct {
	mu     sync.Mutex
	rand   *rand.Rand
	loss   float64 // packet loss probability
	hosts  map[netip.Addr]*Host
	groups map[*Host]int // hosts in different groups cannot reach each other
	halves map[*half]struct{}
	sent   int
}

// New creates a network. The seed determines which packets are lost.
func New(seed uint64) *Network {
	return &Network{
		rand: rand.New(rand.NewPCG(seed, 2)), hosts: map[netip.Addr]*Host{}, halves: map[*half]struct{}{},
	}
}

// Host is a simulated host.
type Host struct {
	Addr netip.Addr

	net       *Network
	dead      bool
	packets   map[uint16]*Transport
	listeners map[uint16]*listener
	conns     map[*end]struct{}
}

// Host adds a host to the network.
func (n *Network) Host() *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	i := len(n.hosts) + 1
	h := &Host{
		Addr: netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}), net: n,
		packets: map[uint16]*Transport{}, listeners: map[uint16]*listener{}, conns: map[*end]struct{}{},
	}
	n.hosts[h.Addr] = h
	return h
}

// Lose sets the packet loss probability, from 0 to 1. Connections are unaffected, because TCP retransmits.
func (n *Network) Lose(part float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loss = part
}

// Sent returns how many packets were sent so far.
func (n *Network) Sent() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sent
}

// Split partitions the network into groups. Hosts that are not listed form one more group. Data written to a
// connection across the partition arrives after Heal.
func (n *Network) Split(groups ...[]*Host) {
	of := map[*Host]int{}
	for i, g := range groups {
		for _, h := range g {
			of[h] = i + 1
		}
	}
	n.regroup(of)
}

// Heal ends a Split.
func (n *Network) Heal() { n.regroup(nil) }

func (n *Network) regroup(of map[*Host]int) {
	n.mu.Lock()
	n.groups = of
	halves := make([]*half, 0, len(n.halves))
	for h := range n.halves {
		halves = append(halves, h)
	}
	n.mu.Unlock()
	for _, h := range halves {
		h.wake()
	}
}

// reaches reports whether packets pass between two hosts. The caller holds the mutex.
func (n *Network) reaches(a, b *Host) bool {
	return !a.dead && !b.dead && n.groups[a] == n.groups[b]
}

func (n *Network) open(a, b *Host) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.groups[a] == n.groups[b]
}

// Reset closes all connections, like a firewall that loses its state.
func (n *Network) Reset() {
	n.mu.Lock()
	var conns []*end
	for _, h := range n.hosts {
		for c := range h.conns {
			conns = append(conns, c)
		}
	}
	n.mu.Unlock()
	for _, c := range conns {
		_ = c.Close()
	}
}

// Kill simulates a crash: the host's connections and ports are closed, and it sends nothing more. Code that runs
// on the host is not notified.
func (h *Host) Kill() {
	h.net.mu.Lock()
	h.dead = true
	conns, listeners := h.conns, h.listeners
	h.conns, h.listeners = map[*end]struct{}{}, map[uint16]*listener{}
	h.net.mu.Unlock()
	for c := range conns {
		_ = c.Close()
	}
	for _, l := range listeners {
		_ = l.Close()
	}
}

// Listen accepts connections on a port.
func (h *Host) Listen(port uint16) net.Listener {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	l := &listener{host: h, port: port, conns: make(chan net.Conn, 128), closed: make(chan struct{})}
	h.listeners[port] = l
	return l
}

// At returns the host's address with a port.
func (h *Host) At(port uint16) string { return netip.AddrPortFrom(h.Addr, port).String() }

// Dial connects to an address in the network. If the host is dead or unreachable, it blocks until ctx is done.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	h.net.mu.Lock()
	peer := h.net.hosts[to.Addr()]
	reached := peer != nil && h.net.reaches(h, peer)
	var l *listener
	if reached {
		l = peer.listeners[to.Port()]
	}
	h.net.mu.Unlock()
	switch {
	case !reached:
		<-ctx.Done()
		return nil, fmt.Errorf("dial %s: %w", addr, ctx.Err())
	case l == nil:
		return nil, fmt.Errorf("dial %s: connection refused", addr)
	}
	near, far := h.net.pipe(h, peer, to.Port())
	select {
	case l.conns <- far:
		return near, nil
	case <-l.closed:
		return nil, fmt.Errorf("dial %s: connection refused", addr)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// listener is an in-memory net.Listener.
type listener struct {
	host   *Host
	port   uint16
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.once.Do(func() {
		close(l.closed)
		l.host.net.mu.Lock()
		delete(l.host.listeners, l.port)
		l.host.net.mu.Unlock()
	})
	return nil
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return tcpAddr(l.host, l.port) }

func tcpAddr(h *Host, port uint16) net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(h.Addr, port))
}

func portOf(addr string) (netip.AddrPort, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return at, fmt.Errorf("%s: %w", strconv.Quote(addr), err)
	}
	return at, nil
}
