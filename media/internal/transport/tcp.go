package transport

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/logging"
	"github.com/pion/stun/v4"

	"dragoman/media/internal/secure"
)

// TCPMux assigns ICE-TCP connections to transports. Every transport advertises the listener's candidates, but its agent
// gets one only when the client connects to it, because each costs two goroutines and 12 KiB of buffers.
type TCPMux struct {
	*ice.TCPMuxDefault
	transports sync.Map // *Transport by local ufrag
	streams    sync.Map // secure.Stream by the pointer that its RemoteAddr returns, which Pion passes on
}

// NewTCPMux accepts connections from l until it is closed.
func NewTCPMux(l net.Listener, log logging.LeveledLogger) *TCPMux {
	const (
		readBuffer = 32 // packets
		firstCheck = 5 * time.Second
	)
	m := &TCPMux{}
	m.TCPMuxDefault = ice.NewTCPMuxDefault(ice.TCPMuxParams{
		Listener: peekListener{l, m}, Logger: log, ReadBufferSize: readBuffer,
		FirstStunBindTimeout: firstCheck, AliveDurationForConnFromStun: firstCheck,
	})
	return m
}

// TCPCandidate is a passive candidate that all transports share.
type TCPCandidate struct {
	ip   net.IP
	text string // without the extensions that identify an agent
}

// Gather returns the listener's candidates for agents with the given network options, the best first.
func (m *TCPMux) Gather(options []ice.AgentOption) ([]TCPCandidate, error) {
	onlyTCP := ice.WithNetworkTypes([]ice.NetworkType{ice.NetworkTypeTCP4, ice.NetworkTypeTCP6})
	agent, err := ice.NewAgentWithOptions(append(options, onlyTCP, ice.WithTCPMux(m.TCPMuxDefault))...)
	if err != nil {
		return nil, err
	}
	defer func() { _ = agent.GracefulClose() }() // it has no sockets
	gathered, err := gather(agent, nil)
	var all []TCPCandidate
	for _, c := range gathered {
		text, _ := cutAgentExtensions(c.Marshal())
		ip, _, _ := strings.Cut(c.Address(), "%")
		all = append(all, TCPCandidate{net.ParseIP(ip), text})
	}
	return all, err
}

// cutAgentExtensions splits a local candidate before its ufrag and generation, which Pion writes last.
func cutAgentExtensions(candidate string) (shared, extensions string) {
	shared, _, _ = strings.Cut(candidate, " ufrag ")
	return shared, candidate[len(shared):]
}

// onFirstPacket prepares the transport that a connection's first check names. Pion rejects all other connections.
func (m *TCPMux) onFirstPacket(packet []byte, local net.Addr) {
	var username stun.Username
	check := &stun.Message{Raw: packet}
	at, isTCP := local.(*net.TCPAddr)
	if !isTCP || check.Decode() != nil || username.GetFrom(check) != nil {
		return
	}
	ufrag, _, _ := strings.Cut(username.String(), ":")
	if t, found := m.transports.Load(ufrag); found {
		t.(*Transport).addTCPCandidate(ufrag, at.IP)
	}
}

// acceptTCP sets the ufrag under which the transport accepts TCP connections; empty: none.
func (t *Transport) acceptTCP(ufrag string) {
	if t.cfg.TCP == nil {
		return
	}
	t.tcpMu.Lock()
	defer t.tcpMu.Unlock()
	t.cfg.TCP.transports.Delete(t.tcpUfrag)
	t.tcpUfrag = ufrag
	if ufrag != "" && t.ctx.Err() == nil {
		t.cfg.TCP.transports.Store(ufrag, t)
	}
}

// addTCPCandidate gives the agent the candidate with a local address.
func (t *Transport) addTCPCandidate(ufrag string, local net.IP) {
	t.tcpMu.Lock()
	defer t.tcpMu.Unlock()
	i := slices.IndexFunc(t.cfg.TCPCandidates, func(c TCPCandidate) bool { return c.ip.Equal(local) })
	if i < 0 || ufrag != t.tcpUfrag {
		return
	}
	candidate, err := ice.UnmarshalCandidate(t.cfg.TCPCandidates[i].text)
	if err != nil {
		return // Pion has written it
	}
	conn, err := t.cfg.TCP.GetConnByUfrag(ufrag, local.To4() == nil, local)
	if err != nil {
		return // the listener is closed
	}
	path := t.cfg.Link.AddTCPPath(candidateConns{conn, t.cfg.TCP})
	if t.agent.AddVirtualCandidate(candidate, path) != nil { // the agent has it already, or is closed
		_ = path.Close() // this only releases a reference
	}
}

// candidateConns holds a transport's connections to one candidate.
type candidateConns struct {
	net.PacketConn
	mux *TCPMux
}

// FindStream returns the connection of an address that ReadFrom has returned, or nil.
func (c candidateConns) FindStream(remote net.Addr) secure.Stream {
	found, _ := c.mux.streams.Load(remote)
	stream, _ := found.(secure.Stream)
	return stream
}

// peekListener reports the first packet of each connection before the connection's reader gets it.
type peekListener struct {
	net.Listener
	mux *TCPMux
}

// Accept implements net.Listener.
func (l peekListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	remote := c.RemoteAddr()
	l.mux.streams.Store(remote, c)
	return &peekConn{Conn: c, mux: l.mux, remote: remote}, nil
}

type peekConn struct {
	net.Conn
	mux    *TCPMux
	remote net.Addr
	in     io.Reader // nil before the first read
}

// Read implements net.Conn.
func (c *peekConn) Read(b []byte) (int, error) {
	if c.in == nil {
		if err := c.peek(); err != nil {
			return 0, err
		}
	}
	return c.in.Read(b)
}

// RemoteAddr implements net.Conn. It always returns the same pointer.
func (c *peekConn) RemoteAddr() net.Addr { return c.remote }

// Close implements net.Conn.
func (c *peekConn) Close() error {
	c.mux.streams.Delete(c.remote)
	return c.Conn.Close()
}

// peek reads the first packet and its length (RFC 4571).
func (c *peekConn) peek() error {
	const header, maxCheck = 2, 512 // bytes; Pion refuses a longer first packet
	frame := make([]byte, header, header+maxCheck)
	if _, err := io.ReadFull(c.Conn, frame); err != nil {
		return err
	}
	size := int(binary.BigEndian.Uint16(frame))
	if size > maxCheck {
		return io.ErrShortBuffer
	}
	frame = frame[:header+size]
	if _, err := io.ReadFull(c.Conn, frame[header:]); err != nil {
		return err
	}
	c.mux.onFirstPacket(frame[header:], c.LocalAddr())
	c.in = io.MultiReader(bytes.NewReader(frame), c.Conn)
	return nil
}
