package secure

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/pion/ice/v4"

	"dragoman/media/internal/roaming"
)

// TCPMux wraps the shared TCP listener for the link's ICE agent.
func (l *Link) TCPMux(shared *ice.TCPMuxDefault) ice.TCPMux { return tcpMux{shared, l} }

// tcpMux is one link's view of the TCP listener. It diverts incoming RTP and RTCP to the link.
type tcpMux struct {
	*ice.TCPMuxDefault
	link *Link
}

// GetConnByUfrag implements ice.TCPMux.
func (m tcpMux) GetConnByUfrag(ufrag string, v6 bool, local net.IP) (net.PacketConn, error) {
	c, err := m.TCPMuxDefault.GetConnByUfrag(ufrag, v6, local)
	if err != nil {
		return nil, err
	}
	path := &tcpPath{PacketConn: c, link: m.link, created: m.link.cfg.Now()}
	m.link.mu.Lock()
	defer m.link.mu.Unlock()
	m.link.paths = append(m.link.paths, path)
	return path, nil
}

// CloseUnusedTCP closes the TCP candidates from before a time to which the client has not connected. Each holds two
// goroutines and 10 KiB of buffers. An ICE restart gathers new ones.
func (l *Link) CloseUnusedTCP(before int64) {
	l.mu.Lock()
	paths := slices.Clone(l.paths)
	l.mu.Unlock()
	for _, p := range paths {
		p.mu.Lock()
		unused := len(p.remotes) == 0
		p.mu.Unlock()
		if unused && p.created < before {
			_ = p.Close() // it has no socket
		}
	}
}

// tcpPath is a local TCP candidate.
type tcpPath struct {
	net.PacketConn
	link    *Link
	created int64

	mu      sync.Mutex
	remotes []netip.AddrPort // remote addresses seen, newest last
	touched int64            // when the agent last got an empty keepalive packet; used only by its reader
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
		if b[0] < 20 || b[0] >= 192 || b[0] >= 64 && b[0] < 128 { // STUN, or an unknown protocol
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
	if slices.Contains(t.remotes, at) {
		return
	}
	if len(t.remotes) == maxRemotes {
		t.remotes = append(t.remotes[:0], t.remotes[1:]...)
	}
	t.remotes = append(t.remotes, at)
}

func (t *tcpPath) hasRemote(at netip.AddrPort) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Contains(t.remotes, at)
}

// Close implements net.PacketConn.
func (t *tcpPath) Close() error {
	t.link.mu.Lock()
	t.link.paths = slices.DeleteFunc(t.link.paths, func(p *tcpPath) bool { return p == t })
	t.link.mu.Unlock()
	return t.PacketConn.Close()
}
