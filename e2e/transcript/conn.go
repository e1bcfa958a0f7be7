package transcript

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

const (
	maxQueuedFrames  = 1024    // frames that a connection buffers until a step consumes them
	readLimit        = 8 << 20 // bytes of a frame from the server
	maxShownFrames   = 12      // frames shown in a failure
	handshakeTimeout = 10 * time.Second
	writeTimeout     = 10 * time.Second
	closeTimeout     = 2 * time.Second // for the server's half of a close handshake
)

// frame is one message from the server.
type frame struct {
	kind int // websocket.TextMessage or BinaryMessage
	data []byte
	at   time.Time
}

func (f frame) String() string {
	if f.kind == websocket.BinaryMessage {
		return fmt.Sprintf("binary %x", f.data[:min(len(f.data), 40)])
	}
	return shorten(strings.TrimSpace(string(f.data)))
}

// conn is the connection of one client ("who") in a script.
type conn struct {
	ws      socket
	web     *websocket.Conn // the same as ws; nil for plain TCP
	netConn *stallableConn
	frames  chan frame    // closed when reading ended
	err     error         // why reading stopped; valid once frames is closed
	ponged  chan struct{} // capacity 1
	log     []string
	offer   string   // the last SDP offer received
	answers []string // SDP answers received but not yet passed to the Stage
	ignored bool
	over    bool // closed, and reading has stopped
}

// stallableConn is a connection that can stop reading permanently, for the "stall" step.
type stallableConn struct {
	net.Conn
	stalled, closed chan struct{}
	stall, shut     sync.Once
}

func newStallableConn(c net.Conn) *stallableConn {
	return &stallableConn{Conn: c, stalled: make(chan struct{}), closed: make(chan struct{})}
}

func (g *stallableConn) blockIfStalled() error {
	select {
	case <-g.stalled:
		<-g.closed
		return net.ErrClosed
	default:
		return nil
	}
}

// Read implements net.Conn.
func (g *stallableConn) Read(b []byte) (int, error) {
	if err := g.blockIfStalled(); err != nil {
		return 0, err
	}
	n, err := g.Conn.Read(b)
	if held := g.blockIfStalled(); held != nil {
		return 0, held
	}
	return n, err
}

// Close implements net.Conn.
func (g *stallableConn) Close() error {
	g.shut.Do(func() { close(g.closed) })
	return g.Conn.Close()
}

// connect opens a WebSocket. The caller must start conn.read and stop it with closeAndDrain.
func connect(ctx context.Context, w World, d websocket.Dialer, url string, header map[string][]string) (*conn, int, error) {
	c := &conn{frames: make(chan frame, maxQueuedFrames)}
	d.HandshakeTimeout = handshakeTimeout
	d.NetDialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		raw, err := w.Dial(ctx)
		if err != nil {
			return nil, err
		}
		c.netConn = newStallableConn(raw)
		return c.netConn, nil
	}
	ws, resp, err := d.DialContext(ctx, url, header) //nolint:bodyclose // gorilla has already read the body
	if err != nil {
		if resp != nil && errors.Is(err, websocket.ErrBadHandshake) {
			return nil, resp.StatusCode, err
		}
		return nil, 0, err
	}
	ws.SetReadLimit(readLimit)
	c.ws, c.web, c.ponged = ws, ws, make(chan struct{}, 1)
	ws.SetPongHandler(func(string) error {
		select {
		case c.ponged <- struct{}{}:
		default:
		}
		return nil
	})
	return c, resp.StatusCode, nil
}

// read queues incoming frames until the connection closes.
func (c *conn) read() {
	defer close(c.frames)
	for {
		kind, data, err := c.ws.ReadMessage()
		if err != nil {
			c.err = err
			return
		}
		c.frames <- frame{kind, data, time.Now()} // cannot block forever: closeAndDrain empties the channel
	}
}

// next waits for a frame. It returns false when the connection is closed.
func (c *conn) next(ctx context.Context, within time.Duration) (frame, bool, error) {
	timer := time.NewTimer(within)
	defer timer.Stop()
	select {
	case f, ok := <-c.frames:
		if ok {
			c.logFrame("< " + f.String())
		}
		return f, ok, nil
	case <-timer.C:
		return frame{}, true, failf("no frame received within %s", within)
	case <-ctx.Done():
		return frame{}, true, ctx.Err()
	}
}

func (c *conn) logFrame(line string) {
	if len(c.log) == maxShownFrames {
		c.log = c.log[1:]
	}
	c.log = append(c.log, line)
}

// send writes a frame. Writing to a closed connection is logged but is not an error: the next step decides whether
// the close was expected.
func (c *conn) send(kind int, data []byte) error {
	line := "> " + (frame{kind: kind, data: data}).String()
	if err := c.ws.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	err := c.ws.WriteMessage(kind, data)
	if errors.Is(err, context.DeadlineExceeded) || isTimeout(err) {
		return failf("send timed out: the server did not read the frame within %s", writeTimeout)
	}
	if err != nil {
		line += fmt.Sprintf(" (lost: %v)", err)
	}
	c.logFrame(line)
	return nil
}

func isTimeout(err error) bool {
	ne, ok := errors.AsType[net.Error](err)
	return ok && ne.Timeout()
}

// closeCode returns the close code and reason. The code is 1006 if there was no close frame.
func (c *conn) closeCode() (int, string) {
	if e, ok := errors.AsType[*websocket.CloseError](c.err); ok {
		return e.Code, e.Text
	}
	return websocket.CloseAbnormalClosure, fmt.Sprint(c.err)
}

// closeAndDrain closes the connection, with a close frame unless code is 0, and waits until reading stops. It
// returns the first frames that no step has consumed.
func (c *conn) closeAndDrain(code int) (unread []string) {
	shut := func() { _ = c.ws.Close() } // the connection is being discarded
	wait := time.NewTimer(closeTimeout)
	defer wait.Stop()
	msg := websocket.FormatCloseMessage(code, "")
	if code == 0 || c.ws.WriteControl(websocket.CloseMessage, msg, time.Now().Add(writeTimeout)) != nil {
		shut()
	}
	for {
		select {
		case f, ok := <-c.frames:
			if !ok {
				shut()
				c.over = true
				return unread
			}
			if len(unread) < maxShownFrames {
				unread = append(unread, "< "+f.String())
			}
		case <-wait.C:
			shut()
		}
	}
}
