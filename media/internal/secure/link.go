package secure

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/pion/ice/v4"
	"github.com/pion/rtcp"

	"dragoman/media/internal/roaming"
	"dragoman/media/port"
	"dragoman/media/srtp"
)

// Receiver handles the packets that a Link has decrypted. Its methods are called with Config.Lock held and must
// not retain the packet. Packets sent in response may be queued in out, if not nil.
type Receiver interface {
	ReceiveRTP(b []byte, now int64, out *port.Batch)
	ReceiveRTCP(b []byte, out *port.Batch)
	// Rejected reports a packet that could not be decrypted, with package srtp's error.
	Rejected(err error)
}

// Config configures a Link.
type Config struct {
	// Lock serializes incoming packets. The Receiver shares it, so that a packet takes
	// one lock and not two.
	Lock     *sync.Mutex
	Receiver Receiver
	Port     *port.Port
	Now      func() int64 // the engine's clock, in nanoseconds
}

// Link carries the SRTP of one connection, on the path that ICE has selected.
// It implements port.Handler.
type Link struct {
	// The fields that every packet needs come first, to share a cache line.
	send    atomic.Pointer[srtp.Sender] // nil: not active
	udp     atomic.Pointer[port.Target] // the destination on the port; nil: see detour
	detour  atomic.Pointer[detour]
	receive *srtp.Receiver // guarded by cfg.Lock
	closed  bool           // guarded by cfg.Lock
	shards  []*Link        // see AddShard
	cfg     Config

	consent atomic.Pointer[consent] // nil: no ICE credentials yet
	early   [][]byte                // media that came before the keys; guarded by cfg.Lock
	overTCP atomic.Bool
	onDTLS  atomic.Pointer[func([]byte) bool]

	selector *roaming.Selector // nil for a relay, which has no TCP candidates either

	mu    sync.Mutex // guards paths
	paths []*tcpPath
}

// maxEarly is the number of packets queued until the SRTP keys are ready. The other end may finish the handshake
// first, and starts with a key frame.
const maxEarly = 128

// NewLink returns a link that carries nothing until it is started.
func NewLink(cfg Config) *Link { return &Link{cfg: cfg} }

// AddShard makes another link receive a part of this link's packets, under its own lock: of n shards, each gets
// those whose port.ShardedSSRC modulo n is its index. A shard cannot send. It must be added before the first packet.
func (l *Link) AddShard(s *Link) { l.shards = append(l.shards, s) }

// detour is the destination of packets that are sent by TCP.
type detour struct {
	path   *tcpPath
	addr   net.Addr // remote address on path
	stream Stream   // the connection to addr; may be nil
}

// Start makes the link encrypt and decrypt from now on.
func (l *Link) Start(send *srtp.Sender, receive *srtp.Receiver) {
	for _, s := range l.shards {
		s.Start(nil, receive.NewShard())
	}
	l.cfg.Lock.Lock()
	defer l.cfg.Lock.Unlock()
	l.receive = receive
	l.send.Store(send)
	for _, b := range l.early {
		l.open(b, l.cfg.Now(), nil)
	}
	l.early = nil
}

// ForgetIncoming frees the SRTP state of an SSRC that has ended. Config.Lock is held.
func (l *Link) ForgetIncoming(ssrc uint32) {
	if l.receive != nil {
		l.receive.Forget(ssrc)
	}
}

// RetireOutgoing frees the SRTP state of an SSRC that is never sent on again.
func (l *Link) RetireOutgoing(ssrc uint32) {
	if send := l.send.Load(); send != nil {
		send.Retire(ssrc)
	}
}

// Close makes the link discard all incoming media. Config.Lock is held.
func (l *Link) Close() { l.closed, l.receive, l.early = true, nil, nil }

// SelectTarget sends to an address through the port from now on.
func (l *Link) SelectTarget(to *port.Target) { l.udp.Store(to) }

// Active reports whether the link has its keys. It is false for a nil link.
func (l *Link) Active() bool { return l != nil && l.send.Load() != nil }

// SelectPair follows the candidates that ICE has selected.
func (l *Link) SelectPair(local, remote ice.Candidate) {
	l.overTCP.Store(local.NetworkType().IsTCP())
	to, ok := AddrOf(remote)
	if !ok {
		return
	}
	if c := l.consent.Load(); c != nil {
		defer c.chosen.Store(true)
	}
	if local.NetworkType().IsUDP() {
		l.SelectTarget(l.cfg.Port.Target(l, to))
		return
	}
	if path := l.path(local.Address(), to); path != nil {
		l.detour.Store(&detour{path: path, addr: net.TCPAddrFromAddrPort(to), stream: path.findStream(to)})
		l.udp.Store(nil) // clear it last, so that there is always a destination
	}
}

// AddrOf returns a candidate's address, or false if it has a host name.
func AddrOf(c ice.Candidate) (netip.AddrPort, bool) {
	ip, err := netip.ParseAddr(c.Address())
	return netip.AddrPortFrom(ip.Unmap(), uint16(c.Port())), err == nil
}

// path returns the TCP candidate that has a connection to an address.
func (l *Link) path(local string, to netip.AddrPort) *tcpPath {
	l.mu.Lock()
	defer l.mu.Unlock()
	var found *tcpPath
	for _, p := range l.paths {
		if host, _, err := net.SplitHostPort(p.LocalAddr().String()); found == nil || err == nil && host == local {
			if p.hasRemote(to) {
				found = p
			}
		}
	}
	return found
}

// OnDTLS sets the handler of DTLS packets. It must neither block nor retain the packet, and reports false to pass the
// packet to the ICE agent.
func (l *Link) OnDTLS(f func(packet []byte) bool) { l.onDTLS.Store(&f) }

// Packet implements port.Handler.
func (l *Link) Packet(b []byte, now int64, out *port.Batch) bool {
	if b[0] < 128 { // DTLS
		handle := l.onDTLS.Load()
		return handle != nil && (*handle)(b)
	}
	if l.shards != nil {
		if ssrc := port.ShardedSSRC(b); ssrc != 0 {
			return l.shards[ssrc%uint32(len(l.shards))].Packet(b, now, out)
		}
	}
	l.cfg.Lock.Lock()
	defer l.cfg.Lock.Unlock()
	l.open(b, now, out)
	return true
}

// open decrypts a packet for the Receiver. Config.Lock is held.
func (l *Link) open(b []byte, now int64, out *port.Batch) {
	var err error
	switch {
	case l.closed:
	case l.receive == nil && len(l.early) < maxEarly:
		l.early = append(l.early, slices.Clone(b))
	case l.receive == nil:
		err = srtp.ErrStale
	case port.IsRTCP(b):
		if b, err = l.receive.OpenRTCP(b); err == nil {
			l.cfg.Receiver.ReceiveRTCP(b, out)
		}
	default:
		if b, err = l.receive.Open(b); err == nil {
			l.cfg.Receiver.ReceiveRTP(b, now, out)
		}
	}
	if err != nil {
		l.cfg.Receiver.Rejected(err)
	}
}

// WriteRTCP sends a compound packet.
func (l *Link) WriteRTCP(packets []rtcp.Packet) {
	b, err := rtcp.Marshal(packets)
	if err != nil || !l.Active() || !l.hasRoute() {
		return
	}
	if b, err = l.send.Load().SealRTCP(append(make([]byte, 0, len(b)+srtp.MaxOverhead), b...)); err == nil {
		_ = l.write(b, nil)
	}
}

// hasRoute reports whether the link has a destination.
func (l *Link) hasRoute() bool { return l.udp.Load() != nil || l.detour.Load() != nil }

// write sends an encrypted packet; only over TCP may it wait for out. The link must have a destination.
func (l *Link) write(b []byte, out *port.Batch) error {
	if to := l.udp.Load(); to != nil {
		return l.cfg.Port.Send(b, to)
	}
	return l.detour.Load().write(b, out)
}

// write sends an encrypted packet, with the other packets of out if that is not nil.
func (d *detour) write(b []byte, out *port.Batch) error {
	if d.stream != nil {
		err := out.WriteStream(d.stream, b)
		if !errors.Is(err, io.ErrClosedPipe) { // the client may have connected again from the same address
			return err
		}
	}
	_, err := d.path.WriteTo(b, d.addr)
	return err
}

// WriteSegments sends consecutive DTLS packets; see port.Port.SendSegments. It reports false, and sends nothing, unless
// the selected pair uses UDP.
func (l *Link) WriteSegments(b []byte, size int) bool {
	to := l.udp.Load()
	if to != nil {
		l.cfg.Port.SendSegments(b, size, to)
	}
	return to != nil
}

// Transport returns "udp" or "tcp", or "" while the link is not active.
func (l *Link) Transport() string {
	switch {
	case !l.Active() || !l.hasRoute():
		return ""
	case l.overTCP.Load():
		return "tcp"
	}
	return "udp"
}
