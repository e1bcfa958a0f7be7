package port

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/pion/ice/v4"
)

// Config configures a Port.
type Config struct {
	// Addr is where to listen, "host:port", as for net.ListenUDP.
	Addr string
	// Portable selects one socket with one system call per packet, even if the system has batched I/O.
	Portable bool
	// Loops is the number of cores to use, at most LoopsMost; 0: one.
	Loops int
	// Buffer is the requested buffer size of each socket, in bytes.
	Buffer int
	// Loopback also offers loopback addresses when the socket listens on all interfaces.
	Loopback bool
	// HostOnly makes a port on a loopback address reachable through another local address too, but only from this
	// host. See Reach.
	HostOnly bool
	// Now is the clock that handlers are given, in nanoseconds.
	Now func() int64
	// Log receives read errors.
	Log *slog.Logger
}

// Handler receives a connection's RTP and RTCP, and may intercept its STUN requests and DTLS.
type Handler interface {
	// Packet handles a non-empty packet, which it may modify but not retain. It may add outgoing packets to out.
	// It reports false to pass the unmodified packet to the ICE agent. Any loop may call it, though it is usually
	// the same one.
	Packet(b []byte, now int64, out *Batch) bool
	// Request handles a STUN request from an address that the connection owns, and adds the response to out. It
	// reports false to pass the request to the ICE agent.
	Request(b []byte, from netip.AddrPort, now int64, out *Batch) bool
	// Settled reports whether ICE has selected the address, so that only occasional consent checks are needed.
	Settled(to netip.AddrPort) bool
}

// STUNFilter is a Handler that sees each STUN message before the ICE agent does.
type STUNFilter interface {
	// FilterSTUN returns the packet that the agent reads in place of b. reply sends a packet back from the local address
	// on which b arrived, and reports false once the connection is closed. It may be retained.
	FilterSTUN(b []byte, from netip.AddrPort, reply func([]byte) bool) []byte
}

// Port is one UDP port.
type Port struct {
	cfg      Config
	reach    *Reach
	loops    []*loop
	feedback []*loop // run by ReadFeedback; nil without steering
	control  *loop   // nil without steering
	workers  []*worker
	quit     chan struct{}
	wg       sync.WaitGroup
	counts   counts
	pool     sync.Pool // of *buffer

	findTunnel atomic.Pointer[func(netip.AddrPort) *Tunnel]

	lent  sync.Mutex // guards spare
	spare Batch

	mu     sync.RWMutex
	closed bool
	names  map[connKey]*conn
	owners map[netip.AddrPort]*conn
}

// connKey identifies the connection that a STUN request is for.
type connKey struct {
	ufrag string
	v6    bool
}

// counts holds the port's error counters.
type counts struct {
	unknown, strangers, queueFull, truncated, full, failed, splits atomic.Uint64
}

// Stats holds a Port's error counters.
type Stats struct {
	Unknown   uint64 // packets from unknown addresses
	Strangers uint64 // STUN requests from unverified addresses, dropped at the queue limit
	QueueFull uint64 // packets dropped because an ICE agent's queue was full
	Truncated uint64 // packets longer than the read buffer
	Full      uint64 // packets that the socket had no room for
	Failed    uint64 // packets that could not be sent
	Splits    uint64 // messages that had to be sent packet by packet
}

// Open opens a port and starts its loops.
func Open(cfg Config) (*Port, error) {
	devices, reach, err := bind(cfg.Addr, cfg.HostOnly, func(network, addr string) (sockets, *net.UDPAddr, error) {
		if !cfg.Portable {
			if all, at, err := listen(network, addr, min(max(cfg.Loops, 1), LoopsMost), cfg.Buffer); !errors.Is(err, errors.ErrUnsupported) {
				return all, at, err
			}
		}
		return listenPortable(network, addr, cfg.Buffer)
	})
	if err != nil {
		return nil, err
	}
	reach.Loopback = cfg.Loopback
	return start(cfg, reach, devices), nil
}

func start(cfg Config, reach *Reach, devices sockets) *Port {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	p := &Port{cfg: cfg, reach: reach, quit: make(chan struct{}), names: map[connKey]*conn{}, owners: map[netip.AddrPort]*conn{}}
	p.pool.New = func() any { return new(buffer) }
	p.spare.init(p, devices.media[0], spareBatch)
	for i, d := range devices.media {
		p.loops = append(p.loops, newLoop(p, 2*i+1, d))
		if i > 0 {
			w := newWorker(p, 2*i, d)
			p.workers = append(p.workers, w)
			p.wg.Go(func() { w.run(p.quit) })
		}
	}
	for _, d := range devices.feedback {
		p.feedback = append(p.feedback, newLoop(p, ungrouped, d))
	}
	if devices.control != nil {
		p.control = newLoop(p, ungrouped, devices.control)
		p.control.batch.dev = devices.feedback[0] // Go's poller would wake for each packet sent on its socket
		p.wg.Go(p.control.run)
	}
	if p.Batched() {
		allowThreads(len(p.loops))
	}
	for _, l := range p.loops {
		p.wg.Go(l.run)
	}
	return p
}

// LocalAddr is where the port listens.
func (p *Port) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(p.reach.At) }

// Reach returns the addresses on which the port is reachable.
func (p *Port) Reach() *Reach { return p.reach }

// Batched reports whether the port uses batched system calls.
func (p *Port) Batched() bool {
	_, single := p.loops[0].dev.(*portable)
	return !single
}

// Segments reports whether UDP segmentation offload is in use.
func (p *Port) Segments() bool { return p.loops[0].dev.segments() }

// Loops returns how many loops there are.
func (p *Port) Loops() int { return len(p.loops) }

// Stats returns the counters.
func (p *Port) Stats() Stats {
	c := &p.counts
	return Stats{
		Unknown: c.unknown.Load(), Strangers: c.strangers.Load(), QueueFull: c.queueFull.Load(),
		Truncated: c.truncated.Load(), Full: c.full.Load(), Failed: c.failed.Load(), Splits: c.splits.Load(),
	}
}

// Close closes the sockets and all connections, and returns when the loops have
// ended.
func (p *Port) Close() error {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		p.wg.Wait()
		return nil
	}
	p.closed = true
	var all []*conn
	for _, c := range p.names {
		all = append(all, c)
	}
	p.mu.Unlock()
	for _, c := range all {
		c.end()
	}
	close(p.quit)
	var errs []error
	for _, l := range slices.Concat(p.loops, p.feedback, []*loop{p.control}) {
		if l != nil {
			errs = append(errs, l.dev.close())
		}
	}
	p.wg.Wait()
	if p.Batched() {
		allowThreads(-len(p.loops))
	}
	return errors.Join(errs...)
}

// Mux returns the ice.UDPMux for one connection's agent. h receives the connection's RTP and RTCP.
func (p *Port) Mux(h Handler) ice.UDPMux { return mux{p, h} }

// mux is one ICE agent's view of a Port.
type mux struct {
	p *Port
	h Handler
}

// Close implements io.Closer. The port belongs to all connections, so nothing
// happens.
func (m mux) Close() error { return nil }

// GetListenAddresses implements ice.UDPMux.
func (m mux) GetListenAddresses() []net.Addr { return m.p.reach.Addrs() }

// GetConn implements ice.UDPMux. Candidates of one agent share a connection, as
// long as it is for the same kind of address.
func (m mux) GetConn(ufrag string, addr net.Addr) (net.PacketConn, error) {
	at, ok := addr.(*net.UDPAddr)
	if !ok {
		return nil, &net.AddrError{Err: "not a UDP address", Addr: addr.String()}
	}
	p := m.p
	key := connKey{ufrag, at.IP.To4() == nil}
	for {
		c, err := p.conn(key, m.h)
		if err != nil {
			return nil, err
		}
		if h := c.handle(at.AddrPort().Addr().Unmap()); h != nil {
			return h, nil
		}
		p.remove(c, nil) // c is closing; remove it and retry
	}
}

// conn returns a connection, and makes it if need be.
func (p *Port) conn(key connKey, h Handler) (*conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, io.ErrClosedPipe
	}
	c := p.names[key]
	if c == nil {
		c = newConn(p, key, h)
		p.names[key] = c
	}
	return c, nil
}

// RemoveConnByUfrag implements ice.UDPMux.
func (m mux) RemoveConnByUfrag(ufrag string) {
	p := m.p
	var ended []*conn
	p.mu.RLock()
	for _, v6 := range []bool{false, true} {
		if c := p.names[connKey{ufrag, v6}]; c != nil {
			ended = append(ended, c)
		}
	}
	p.mu.RUnlock()
	for _, c := range ended {
		c.end()
	}
}

// claim makes a connection the owner of an address. Only a proven claim takes an address from another connection.
func (p *Port) claim(c *conn, at netip.AddrPort, proven bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.names[c.name] != c {
		return
	}
	if was := p.owners[at]; was != nil && was != c && !proven {
		return
	}
	p.owners[at] = c
}

// KeepAddress passes an address from before an ICE restart to the connection with the new ufrag. The client sends media
// from there until it has selected a new pair (RFC 8445, 9), which can take Chromium seconds.
func (p *Port) KeepAddress(ufrag string, at netip.AddrPort) {
	p.mu.RLock()
	c := p.names[connKey{ufrag, at.Addr().Is6()}]
	p.mu.RUnlock()
	if c != nil {
		_, _ = c.useAddress(at, pendingRequest{}) // it fails only for a closed connection
	}
}

// Target returns the target for a handler's packets to an address. If a request came from that address, packets
// are sent from the local address that received it, because clients accept no other (RFC 8445, 7.2.5.2.1).
func (p *Port) Target(h Handler, to netip.AddrPort) *Target {
	if t := p.ownedTarget(h, to); t != nil {
		p.attachTunnel(t)
		return t
	}
	return NewTarget(to)
}

// StopSpareReaders ends the reads of a connection's candidates, except for that of the selected pair. The agent has a
// goroutine and an 8 KiB buffer for each, but they share one queue. All candidates can still send and receive.
func (p *Port) StopSpareReaders(h Handler, local netip.Addr, remote netip.AddrPort) {
	if c := p.findOwner(h, remote); c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.selected = local
		c.ready.Broadcast()
	}
}

// ownedTarget returns the target of an address that the handler's connection owns, or nil.
func (p *Port) ownedTarget(h Handler, at netip.AddrPort) *Target {
	if c := p.findOwner(h, at); c != nil {
		return c.target(at)
	}
	return nil
}

// findOwner returns the handler's connection that owns an address, or nil.
func (p *Port) findOwner(h Handler, at netip.AddrPort) *conn {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if c := p.owners[at]; c != nil && c.h == h {
		return c
	}
	return nil
}

// disclaim gives an address up.
func (p *Port) disclaim(c *conn, at netip.AddrPort) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.owners[at] == c {
		delete(p.owners, at)
	}
}

// remove unregisters a connection and its addresses.
func (p *Port) remove(c *conn, addresses []*Target) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.names[c.name] == c {
		delete(p.names, c.name)
	}
	for _, t := range addresses {
		if p.owners[t.to] == c {
			delete(p.owners, t.to)
		}
	}
}
