// Package clustertest provides an in-memory network for cluster tests: a transport for the real memberlist, and
// connections for links. It simulates packet loss, partitions and host crashes. In a synctest bubble it runs on
// virtual time.
package clustertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"dragoman/e2e/memnet"
)

// latency is the one-way latency of a gossip packet.
const latency = time.Millisecond

// Network connects simulated hosts. mu guards the fields below it.
type Network struct {
	Written atomic.Int64  // bytes on all connections
	dialled atomic.Uint32 // connections so far

	mu     sync.Mutex
	rand   *rand.Rand
	loss   float64 // packet loss probability
	hosts  map[netip.Addr]*Host
	owners map[uint16]*Host  // of the loopback ports
	groups map[*Host]int     // hosts in different groups cannot reach each other
	cuts   map[[2]*Host]bool // packets from the first host to the second are dropped
	sent   int
}

// New creates a network. The seed determines which packets are lost.
func New(seed uint64) *Network {
	return &Network{
		rand: rand.New(rand.NewPCG(seed, 2)), hosts: map[netip.Addr]*Host{}, owners: map[uint16]*Host{}, cuts: map[[2]*Host]bool{},
	}
}

// Host is a simulated host.
type Host struct {
	Addr netip.Addr

	net       *Network
	dead      bool
	refuses   bool // only its process is dead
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

// Cut drops the packets from one host to another, until Heal. TCP between the two stalls in both directions.
func (n *Network) Cut(from, to *Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[[2]*Host{from, to}] = true
}

// Heal ends a Split and all cuts.
func (n *Network) Heal() {
	n.mu.Lock()
	clear(n.cuts)
	n.mu.Unlock()
	n.regroup(nil)
}

func (n *Network) regroup(of map[*Host]int) {
	n.mu.Lock()
	n.groups = of
	n.mu.Unlock()
	for _, c := range n.conns() {
		c.Wake()
	}
}

// reaches reports whether packets pass from a to b. The caller holds the mutex.
func (n *Network) reaches(a, b *Host) bool {
	return !a.dead && !b.dead && n.groups[a] == n.groups[b] && !n.cuts[[2]*Host{a, b}]
}

func (n *Network) open(a, b *Host) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.connects(a, b)
}

// connects reports whether the route between two hosts works in both directions. The caller holds the mutex.
func (n *Network) connects(a, b *Host) bool {
	return n.groups[a] == n.groups[b] && !n.cuts[[2]*Host{a, b}] && !n.cuts[[2]*Host{b, a}]
}

// conns returns the open ends of all connections.
func (n *Network) conns() (all []*end) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, h := range n.hosts {
		all = slices.AppendSeq(all, maps.Keys(h.conns))
	}
	return all
}

// Reset closes all connections, like a firewall that loses its state.
func (n *Network) Reset() {
	for _, c := range n.conns() {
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

// KillProcess is Kill for a host that stays up, and therefore refuses new connections.
func (h *Host) KillProcess() {
	h.net.mu.Lock()
	h.refuses = true
	h.net.mu.Unlock()
	h.Kill()
}

// Listen accepts connections on a port.
func (h *Host) Listen(port uint16) net.Listener {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	return h.addListener(netip.AddrPortFrom(h.Addr, port))
}

// addListener opens a port. The caller holds the mutex.
func (h *Host) addListener(at netip.AddrPort) net.Listener {
	l := &listener{Listener: memnet.NewListener(net.TCPAddrFromAddrPort(at), 128), host: h, port: at.Port()}
	h.listeners[l.port] = l
	return l
}

// At returns the host's address with a port.
func (h *Host) At(port uint16) string { return netip.AddrPortFrom(h.Addr, port).String() }

// Dial connects to an address in the network. If the host is dead or unreachable, it blocks until ctx is done.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return h.dial(ctx, h.Addr, addr)
}

// findListener returns the listener at an address, or nil, and reports whether the address responds to h.
func (h *Host) findListener(to netip.AddrPort) (_ *listener, reached bool) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	peer := n.hosts[to.Addr()]
	if to.Addr() == loopback() {
		peer = cmp.Or(n.owners[to.Port()], h)
	}
	if peer == nil || h.dead || !n.connects(h, peer) {
		return nil, false
	}
	if peer.dead {
		return nil, peer.refuses
	}
	return peer.listeners[to.Port()], true
}

func (h *Host) dial(ctx context.Context, from netip.Addr, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	l, reached := h.findListener(to)
	switch {
	case !reached:
		<-ctx.Done()
		return nil, fmt.Errorf("dial %s: %w", addr, ctx.Err())
	case l == nil:
		return nil, fmt.Errorf("dial %s: %w", addr, syscall.ECONNREFUSED)
	}
	near, far := h.net.pipe(h, l.host, from, l.Addr())
	if err := l.Offer(ctx, far); errors.Is(err, net.ErrClosed) {
		return nil, fmt.Errorf("dial %s: %w", addr, syscall.ECONNREFUSED)
	} else if err != nil {
		return nil, err
	}
	return near, nil
}

// pipe creates a connection between two hosts.
func (n *Network) pipe(a, b *Host, from netip.Addr, to net.Addr) (near, far *end) {
	const firstEphemeral, bufferSize = 1 << 15, 256 << 10
	source := netip.AddrPortFrom(from, firstEphemeral|uint16(n.dialled.Add(1)))
	client, server := memnet.Pipe(net.TCPAddrFromAddrPort(source), to, bufferSize, func() bool { return n.open(a, b) })
	near, far = &end{client, a}, &end{server, b}
	n.mu.Lock()
	defer n.mu.Unlock()
	a.conns[near], b.conns[far] = struct{}{}, struct{}{}
	return near, far
}

// end is a host's end of a connection.
type end struct {
	*memnet.Conn
	host *Host
}

// Write implements net.Conn.
func (e *end) Write(b []byte) (int, error) {
	e.host.net.Written.Add(int64(len(b)))
	return e.Conn.Write(b)
}

// Close implements net.Conn.
func (e *end) Close() error {
	err := e.Conn.Close()
	e.host.net.mu.Lock()
	defer e.host.net.mu.Unlock()
	delete(e.host.conns, e)
	return err
}

// listener is a listening port of a host.
type listener struct {
	*memnet.Listener
	host *Host
	port uint16
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.host.net.mu.Lock()
	defer l.host.net.mu.Unlock()
	if l.host.listeners[l.port] == l {
		delete(l.host.listeners, l.port)
	}
	return l.Listener.Close()
}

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
