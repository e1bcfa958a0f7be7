package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/protocol"
	"github.com/pion/dtls/v3/pkg/protocol/recordlayer"
	"github.com/pion/ice/v4"
	"github.com/pion/logging"
	"github.com/pion/transport/v5/packetio"
)

// association is a DTLS association over an ICE connection. Without data channels it is idle between the handshake
// and close_notify, so it is suspended: only its state is stored, and Pion's connection, with three goroutines and
// buffers, is recreated on demand.
type association struct {
	path net.Conn
	log  logging.LoggerFactory
	data atomic.Pointer[wire] // nil until SCTP uses the connection, which is then never suspended

	mu     sync.Mutex // guards the fields below
	wire   *wire
	conn   *dtls.Conn  // nil before the handshake and while suspended
	state  *dtls.State // nil if it was never suspended
	last   []byte      // the last local flight, for retransmission; nil if the remote end sends the final flight
	needed bool        // it must not be suspended (again)
	ended  bool
}

func newAssociation(path net.Conn, log logging.LoggerFactory) *association {
	return &association{path: path, log: log, wire: newWire(path)}
}

// end makes reads of the DTLS connection fail. It is called when the ICE connection has closed.
func (a *association) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
	_ = a.wire.in.Close()
}

// handleRecord handles a DTLS packet.
func (a *association) handleRecord(b []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if kind := protocol.ContentType(b[0]); kind != protocol.ContentTypeHandshake && kind != protocol.ContentTypeChangeCipherSpec {
		if _, err := a.resume(); err != nil {
			return
		}
	} else if a.state != nil {
		if a.last != nil { // the remote end missed the last flight (RFC 6347, 4.2.4)
			_, _ = a.path.Write(a.last)
		}
		return
	}
	_, _ = a.wire.in.Write(b, nil) // a full buffer drops the packet, as the network might
}

// openForData is open for SCTP, after the handshake. It enables handleData.
func (a *association) openForData() (*dtls.Conn, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	conn, err := a.resume()
	if err == nil {
		a.data.Store(a.wire)
	}
	return conn, err
}

// handleData passes a packet to DTLS directly, which saves the two goroutines of the way through the ICE agent. It does
// not block, and reports false unless the packet is one encrypted record of application data. DTLS authenticates such
// a record, so the agent need not check its source.
func (a *association) handleData(b []byte) bool {
	w := a.data.Load()
	if w == nil || !isDataRecord(b) {
		return false
	}
	_, _ = w.in.Write(b, nil) // a full buffer drops the packet, as the network might
	return true
}

// isDataRecord reports whether a packet is exactly one encrypted record of application data (RFC 6347, 4.1).
func isDataRecord(b []byte) bool {
	const header = recordlayer.FixedHeaderSize
	if len(b) < header || len(b) > maxPacket || protocol.ContentType(b[0]) != protocol.ContentTypeApplicationData {
		return false
	}
	epoch, length := binary.BigEndian.Uint16(b[3:]), binary.BigEndian.Uint16(b[header-2:])
	return epoch > 0 && header+int(length) == len(b)
}

// handshake runs the handshake of the connection that open makes.
func (a *association) handshake(ctx context.Context, open func(net.PacketConn) (*dtls.Conn, error)) (*dtls.Conn, error) {
	conn, err := open(a.wire) // a.wire does not change before suspend
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	a.conn = conn
	a.mu.Unlock()
	return conn, conn.HandshakeContext(ctx)
}

// suspend releases Pion's connection after the handshake, unless it is needed.
func (a *association) suspend(server bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last := a.wire.last.Load()
	if a.needed || a.ended || server && last == nil {
		return
	}
	a.wire.muted.Store(true)
	_ = a.conn.Close()
	state, _ := a.conn.ConnectionState() // read after Close, so that no record sequence number is reused
	if a.conn, a.state = nil, &state; server {
		a.last = *last
	}
	a.wire = newWire(a.path)
}

// open returns the connection and prevents further suspension. It returns nil before the handshake.
func (a *association) open() (*dtls.Conn, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.resume()
}

// resume is open with the lock held.
func (a *association) resume() (*dtls.Conn, error) {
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
	return conn, conn.Handshake() // sends nothing; it only starts the reader
}

// otherEnd is the address that DTLS sees, whichever path ICE takes.
var otherEnd net.Addr = &net.UDPAddr{}

// wire adapts the ICE connection for one Pion DTLS connection. It implements net.PacketConn.
type wire struct {
	net.Conn
	in    *packetio.Buffer
	muted atomic.Bool            // the DTLS connection was released; its writes and Close do not reach ICE
	last  atomic.Pointer[[]byte] // the final packet of the local handshake
}

func newWire(path net.Conn) *wire {
	const window = 1 << 20 // SCTP's receive window, in bytes
	w := &wire{Conn: path, in: packetio.NewBuffer()}
	w.in.SetLimitSize(window)
	return w
}

// ReadFrom implements net.PacketConn.
func (w *wire) ReadFrom(b []byte) (int, net.Addr, error) {
	n, _, err := w.in.Read(b, nil)
	return n, otherEnd, err
}

// WriteTo silently drops a packet while ICE has no usable pair, as during a restart or after a TCP connection is
// lost. DTLS and SCTP retransmit.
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

// WriteToNonBlock implements netctx.NonBlockWritePacketConn. Pion would otherwise start a goroutine for each write, to
// set a deadline that has no effect here.
func (w *wire) WriteToNonBlock(b []byte, to net.Addr) (n int, written bool, err error) {
	n, err = w.WriteTo(b, to)
	return n, true, err
}

// Close closes the ICE agent. DTLS calls it after either end's close_notify or a failed handshake.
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

// SetWriteDeadline does nothing: writes do not block, and the socket is shared.
func (*wire) SetWriteDeadline(time.Time) error { return nil }
