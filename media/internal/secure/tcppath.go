package secure

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"dragoman/media/internal/roaming"
	"dragoman/media/port"
)

// AddTCPPath wraps the connections of a local TCP candidate for the ICE agent. Incoming RTP and RTCP go to the link.
func (l *Link) AddTCPPath(c net.PacketConn) net.PacketConn {
	path := &tcpPath{PacketConn: c, link: l}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.paths = append(l.paths, path)
	return path
}

// Stream sends packets on one ICE-TCP connection, and adds their framing.
type Stream = port.Stream

// A streamFinder is a TCP candidate that lets media bypass Pion, which copies each packet and looks up its connection.
type streamFinder interface {
	// FindStream returns the connection of an address that ReadFrom has returned, or nil.
	FindStream(remote net.Addr) Stream
}

// tcpPath is a local TCP candidate.
type tcpPath struct {
	net.PacketConn
	link *Link

	mu      sync.Mutex
	remotes []net.Addr // remote addresses seen, newest last
	touched int64      // when the agent last got an empty keepalive packet; used only by its reader
}

// maxRemotes is the number of remote addresses stored per candidate.
const maxRemotes = 16

// ReadFrom implements net.PacketConn.
func (t *tcpPath) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := t.PacketConn.ReadFrom(b)
		if err != nil && from != nil {
			t.link.selector.Closed(tcpPathTo(from))
			continue // one connection has ended; the client may use another, such as that to the shared port
		}
		if err != nil || n == 0 {
			return n, from, err
		}
		t.addRemote(from)
		now := t.link.cfg.Now()
		isDTLS, isMedia := b[0] >= 20 && b[0] < 64, b[0] >= 128 && b[0] < 192
		if !isDTLS && !isMedia { // STUN, or an unknown protocol
			return copy(b, t.link.selector.Filter(b[:n], tcpPathTo(from), t.senderTo(from), now)), from, nil
		}
		if !t.link.Packet(b[:n], now, nil) {
			return n, from, nil
		}
		if now-t.touched > int64(time.Second) {
			t.touched = now
			t.link.selector.Heard(tcpPathTo(from), now)
			return 0, from, nil // an empty packet shows ICE that the client is alive
		}
	}
}

func (t *tcpPath) senderTo(to net.Addr) roaming.Sender {
	return func(b []byte) bool {
		_, err := t.WriteTo(b, to)
		return isOpen(err)
	}
}

func tcpPathTo(remote net.Addr) roaming.Path {
	a, _ := remote.(*net.TCPAddr) // nil yields the zero address
	at := a.AddrPort()
	return roaming.Path{Remote: netip.AddrPortFrom(at.Addr().Unmap(), at.Port()), TCP: true}
}

// addRemote notes where a connection comes from.
func (t *tcpPath) addRemote(from net.Addr) {
	at := tcpPathTo(from).Remote
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := t.indexOf(at); i >= 0 {
		t.remotes[i] = from
		return
	}
	if len(t.remotes) == maxRemotes {
		t.remotes = append(t.remotes[:0], t.remotes[1:]...)
	}
	t.remotes = append(t.remotes, from)
}

func (t *tcpPath) hasRemote(at netip.AddrPort) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.indexOf(at) >= 0
}

// indexOf returns the index of an address in t.remotes, or -1. The lock is held.
func (t *tcpPath) indexOf(at netip.AddrPort) int {
	return slices.IndexFunc(t.remotes, func(a net.Addr) bool { return tcpPathTo(a).Remote == at })
}

// findStream returns the connection from an address, or nil.
func (t *tcpPath) findStream(at netip.AddrPort) Stream {
	t.mu.Lock()
	defer t.mu.Unlock()
	finder, ok := t.PacketConn.(streamFinder)
	if i := t.indexOf(at); ok && i >= 0 {
		return finder.FindStream(t.remotes[i])
	}
	return nil
}

// Close implements net.PacketConn.
func (t *tcpPath) Close() error {
	t.link.mu.Lock()
	t.link.paths = slices.DeleteFunc(t.link.paths, func(p *tcpPath) bool { return p == t })
	t.link.mu.Unlock()
	return t.PacketConn.Close()
}
