package secure

import (
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/pion/rtcp"
	"github.com/pion/webrtc/v4"

	"dragoman/media/port"
	"dragoman/media/srtp"
)

// Receiver takes what a Link has decrypted. Its methods are called with Config.Lock held
// and must not keep the packet. Packets sent in response may be queued in out, if not nil.
type Receiver interface {
	ReceiveRTP(b []byte, now int64, out *port.Batch)
	ReceiveRTCP(b []byte, out *port.Batch)
	// Rejected reports a packet that could not be decrypted, with package srtp's error.
	Rejected(err error)
}

// Config is what a Link needs of its owner.
type Config struct {
	// Lock serializes incoming packets. The Receiver shares it, so that a packet takes
	// one lock and not two.
	Lock     *sync.Mutex
	Receiver Receiver
	Port     *port.Port   // nil: the portable engine
	Now      func() int64 // the engine's clock, in nanoseconds
}

// Link carries the SRTP of one connection past Pion, on the path that ICE has selected.
// It implements port.Handler.
type Link struct {
	// The fields that every packet needs come first, to share a cache line.
	send    atomic.Pointer[srtp.Sender] // nil: not active
	udp     atomic.Pointer[port.Target] // the destination on the port; nil: see detour
	detour  atomic.Pointer[detour]
	receive *srtp.Receiver // guarded by cfg.Lock
	closed  bool           // guarded by cfg.Lock
	cfg     Config

	consent atomic.Pointer[consent] // nil: no ICE credentials yet
	keys    keys

	mu    sync.Mutex // guards paths
	paths []*tcpPath
}

// NewLink returns a link that leaves all packets to Pion until it is started.
func NewLink(cfg Config) *Link { return &Link{cfg: cfg} }

// CaptureKeys makes Pion reveal its DTLS handshake, which StartAfterDTLS needs.
func (l *Link) CaptureKeys(s *webrtc.SettingEngine) {
	s.SetDTLSKeyLogWriter(&l.keys)
	s.SetDTLSServerHelloMessageHook(l.keys.onOwnHello)
}

// detour is where packets go that do not go by the port.
type detour struct {
	path *tcpPath // nil: not by TCP
	addr net.Addr // on the path
	conn net.Conn // of a relay through the portable engine
}

// StartAfterDTLS starts the link when the handshake of pc completes. If the keys were not
// captured, it logs a warning and media stays with Pion.
func (l *Link) StartAfterDTLS(pc *webrtc.PeerConnection, log *slog.Logger) {
	pc.SCTP().Transport().OnStateChange(func(s webrtc.DTLSTransportState) {
		if s == webrtc.DTLSTransportStateConnected {
			l.connect(log)
		}
	})
}

// connect begins when DTLS is done, before anybody is told.
func (l *Link) connect(log *slog.Logger) {
	send, receive, err := l.keys.session()
	if err != nil {
		log.Warn("media goes through the portable engine", "err", err)
		return
	}
	l.Start(send, receive)
}

// Start makes the link encrypt and decrypt from now on.
func (l *Link) Start(send *srtp.Sender, receive *srtp.Receiver) {
	l.cfg.Lock.Lock()
	l.receive = receive
	l.cfg.Lock.Unlock()
	l.send.Store(send)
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
func (l *Link) Close() { l.closed, l.receive = true, nil }

// SelectTarget sends to an address through the port from now on.
func (l *Link) SelectTarget(to *port.Target) { l.udp.Store(to) }

// SelectConn sends through a connection of Pion's ICE, for an engine without a port.
func (l *Link) SelectConn(conn net.Conn) { l.detour.Store(&detour{conn: conn}) }

// Active reports whether the link has taken media over from Pion. A nil link has not.
func (l *Link) Active() bool { return l != nil && l.send.Load() != nil }

// SelectPair follows the candidate pair that ICE has selected. It must not call Pion, which
// holds locks while it waits for this callback.
func (l *Link) SelectPair(pair *webrtc.ICECandidatePair) {
	ip, err := netip.ParseAddr(pair.Remote.Address)
	if err != nil {
		return
	}
	to := netip.AddrPortFrom(ip.Unmap(), pair.Remote.Port)
	if c := l.consent.Load(); c != nil {
		defer c.chosen.Store(true)
	}
	if pair.Local.Protocol == webrtc.ICEProtocolUDP {
		l.udp.Store(l.cfg.Port.Target(l, to))
		return
	}
	if path := l.path(pair.Local.Address, to); path != nil {
		l.detour.Store(&detour{path: path, addr: net.TCPAddrFromAddrPort(to)})
		l.udp.Store(nil) // last: there is somewhere to go at any time
	}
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

// Packet implements port.Handler.
func (l *Link) Packet(b []byte, now int64, out *port.Batch) bool {
	if l.send.Load() == nil {
		if b[0] < 64 {
			l.keys.sniffHello(b)
		}
		return false
	}
	if b[0] < 128 { // DTLS
		return false
	}
	l.cfg.Lock.Lock()
	defer l.cfg.Lock.Unlock()
	var err error
	switch {
	case l.closed:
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
	return true
}

// WriteRTCP sends a compound packet.
func (l *Link) WriteRTCP(packets []rtcp.Packet) {
	b, err := rtcp.Marshal(packets)
	if err != nil || !l.hasRoute() {
		return
	}
	if b, err = l.send.Load().SealRTCP(append(make([]byte, 0, len(b)+srtp.MaxOverhead), b...)); err == nil {
		_ = l.write(b)
	}
}

// hasRoute reports whether there is somewhere for packets to go.
func (l *Link) hasRoute() bool { return l.udp.Load() != nil || l.detour.Load() != nil }

// write sends a packet that is encrypted, at once. There is somewhere for it to go.
func (l *Link) write(b []byte) error {
	if to := l.udp.Load(); to != nil {
		return l.cfg.Port.Send(b, to)
	}
	to := l.detour.Load()
	if to.path != nil {
		_, err := to.path.WriteTo(b, to.addr)
		return err
	}
	_, err := to.conn.Write(b)
	return err
}

// Transport returns "udp" or "tcp", or "" while Pion sends the packets.
func (l *Link) Transport() string {
	if !l.Active() || !l.hasRoute() {
		return ""
	}
	if l.udp.Load() == nil && l.detour.Load().path != nil {
		return "tcp"
	}
	return "udp"
}

// Demux returns conn without its RTP and RTCP, which go to the link. DTLS reads the rest.
func (l *Link) Demux(conn net.Conn) net.Conn { return &demuxConn{conn, l} }

type demuxConn struct {
	net.Conn
	l *Link
}

// Read implements net.Conn.
func (c *demuxConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if err != nil || n == 0 || !c.l.Packet(b[:n], c.l.cfg.Now(), nil) {
			return n, err
		}
	}
}
