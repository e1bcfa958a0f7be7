package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/protocol"
	"github.com/pion/ice/v4"
	"github.com/pion/logging"
	"github.com/pion/transport/v5/packetio"
)

// association is DTLS on a path of ICE's. Without data channels nothing is said over it between
// the handshake and the goodbye, so it rests then: its state is kept, and Pion's connection with
// its three goroutines and its buffers is made again when it is needed.
type association struct {
	path net.Conn
	log  logging.LoggerFactory

	mu     sync.Mutex // guards what follows
	wire   *wire
	conn   *dtls.Conn  // nil: the handshake has not begun, or it rests
	state  *dtls.State // nil: it has never rested
	last   []byte      // our last flight, which the other end may ask for again; nil: it has the last word
	needed bool        // it does not rest (again)
	ended  bool
}

func newAssociation(path net.Conn, log logging.LoggerFactory) *association {
	return &association{path: path, log: log, wire: newWire(path)}
}

// maxPacket is the longest packet that is read from a path, in bytes. Clients keep to less than 1500.
const maxPacket = 2048

// read reads the path until it is closed. media takes what is RTP or RTCP, and says so.
func (a *association) read(media func([]byte) bool) {
	for b := make([]byte, maxPacket); ; {
		n, err := a.path.Read(b)
		switch {
		case errors.Is(err, io.ErrShortBuffer):
		case err != nil:
			a.mu.Lock()
			defer a.mu.Unlock()
			a.ended = true
			_ = a.wire.in.Close()
			return
		case n > 0 && !media(b[:n]) && b[0] >= 20 && b[0] < 64: // RFC 7983, 7
			a.take(b[:n])
		}
	}
}

// take takes a packet of DTLS.
func (a *association) take(b []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if kind := protocol.ContentType(b[0]); kind != protocol.ContentTypeHandshake && kind != protocol.ContentTypeChangeCipherSpec {
		if _, err := a.wake(); err != nil {
			return
		}
	} else if a.state != nil {
		if a.last != nil { // the other end has not got it (RFC 6347, 4.2.4)
			_, _ = a.path.Write(a.last)
		}
		return
	}
	_, _ = a.wire.in.Write(b, nil) // what finds no room is lost, as on the way here
}

// handshake runs the handshake of the connection that open makes.
func (a *association) handshake(ctx context.Context, open func(net.PacketConn) (*dtls.Conn, error)) (*dtls.Conn, error) {
	conn, err := open(a.wire) // nobody replaces it before rest
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	a.conn = conn
	a.mu.Unlock()
	return conn, conn.HandshakeContext(ctx)
}

// rest gives up Pion's connection after a handshake, unless it is needed.
func (a *association) rest(server bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last := a.wire.last.Load()
	if a.needed || a.ended || server && last == nil {
		return
	}
	a.wire.muted.Store(true)
	_ = a.conn.Close()
	state, _ := a.conn.ConnectionState() // only now: no number of a record is used twice
	if a.conn, a.state = nil, &state; server {
		a.last = *last
	}
	a.wire = newWire(a.path)
}

// open returns the connection, which stays from now on; nil: the handshake has not begun.
func (a *association) open() (*dtls.Conn, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.wake()
}

// wake is open with the lock held.
func (a *association) wake() (*dtls.Conn, error) {
	a.needed = true
	if a.conn != nil || a.state == nil {
		return a.conn, nil
	}
	if a.ended {
		return nil, net.ErrClosed
	}
	conn, err := dtls.ResumeWithOptions(a.state, a.wire, otherEnd, dtls.WithLoggerFactory(a.log))
	if err != nil {
		return nil, err
	}
	a.conn = conn
	return conn, conn.Handshake() // which says nothing, and starts its reader
}

// otherEnd is the address that DTLS sees, whichever path ICE takes.
var otherEnd net.Addr = &net.UDPAddr{}

// wire is the path as one connection of Pion's has it. It implements net.PacketConn.
type wire struct {
	net.Conn
	in    *packetio.Buffer
	muted atomic.Bool            // the connection has been given up: it neither writes nor closes
	last  atomic.Pointer[[]byte] // the packet that has ended our part of the handshake
}

func newWire(path net.Conn) *wire {
	const window = 1 << 20 // bytes: SCTP's
	w := &wire{Conn: path, in: packetio.NewBuffer()}
	w.in.SetLimitSize(window)
	return w
}

// ReadFrom implements net.PacketConn.
func (w *wire) ReadFrom(b []byte) (int, net.Addr, error) {
	n, _, err := w.in.Read(b, nil)
	return n, otherEnd, err
}

// WriteTo loses a packet while ICE has no path, as during a restart or when a TCP connection is
// gone: DTLS and SCTP repeat.
func (w *wire) WriteTo(b []byte, _ net.Addr) (int, error) {
	if w.muted.Load() {
		return len(b), nil
	}
	if protocol.ContentType(b[0]) == protocol.ContentTypeChangeCipherSpec {
		w.last.Store(new(slices.Clone(b)))
	}
	_, err := w.Write(b)
	if err != nil && !errors.Is(err, ice.ErrNoCandidatePairs) && !errors.Is(err, io.ErrClosedPipe) {
		return 0, err
	}
	return len(b), nil
}

// Close is called by DTLS after a goodbye of either end or a failed handshake, and closes the ICE agent.
func (w *wire) Close() error {
	if _ = w.in.Close(); w.muted.Load() {
		return nil
	}
	return w.Conn.Close()
}

// SetReadDeadline implements net.PacketConn.
func (w *wire) SetReadDeadline(t time.Time) error { return w.in.SetReadDeadline(t) }

// SetDeadline implements net.PacketConn.
func (w *wire) SetDeadline(t time.Time) error { return w.in.SetReadDeadline(t) }

// SetWriteDeadline does nothing: writes do not wait, and the socket is everybody's.
func (*wire) SetWriteDeadline(time.Time) error { return nil }
