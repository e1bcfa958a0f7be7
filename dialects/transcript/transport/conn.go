package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
)

// Limits of a connection.
const (
	MaxQueuedFrames  = 1024    // frames that a connection buffers until they are consumed
	ReadLimit        = 8 << 20 // bytes of a frame or an HTTP body
	MaxShownFrames   = 12      // frames shown in a failure
	handshakeTimeout = 10 * time.Second
	WriteTimeout     = 10 * time.Second
	CloseTimeout     = 2 * time.Second // for the server's half of a close handshake
)

// Message is one received message.
type Message struct {
	Type int // websocket.TextMessage or BinaryMessage
	Data []byte
	At   time.Time
}

// String returns the frame in short form, for a failure.
func (f Message) String() string {
	if f.Type == websocket.BinaryMessage {
		return fmt.Sprintf("binary %x", f.Data[:min(len(f.Data), 40)])
	}
	return transcript.Shorten(strings.TrimSpace(string(f.Data)))
}

// Conn is a WebSocket or a plain TCP connection. Its creator must start Read and stop it with CloseAndDrain.
type Conn struct {
	Socket    Socket
	WebSocket *websocket.Conn // the same as Socket; nil for plain TCP
	Frames    chan Message    // closed when reading ended
	Ponged    chan struct{}   // capacity 1
	Over      bool            // closed, and reading has stopped

	netConn *stallableConn
	err     error // why reading stopped; valid once Frames is closed
}

// Stall stops reading from a dialled connection permanently.
func (c *Conn) Stall() { c.netConn.stall.Do(func() { close(c.netConn.stalled) }) }

// stallableConn is a connection that can stop reading permanently, for the "stall" step.
type stallableConn struct {
	net.Conn
	stalled, closed chan struct{}
	stall, shut     sync.Once
}

func newStallableConn(c net.Conn) *stallableConn {
	return &stallableConn{Conn: c, stalled: make(chan struct{}), closed: make(chan struct{})}
}

func (c *stallableConn) blockIfStalled() error {
	select {
	case <-c.stalled:
		<-c.closed
		return net.ErrClosed
	default:
		return nil
	}
}

// Read implements net.Conn.
func (c *stallableConn) Read(b []byte) (int, error) {
	if err := c.blockIfStalled(); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(b)
	if held := c.blockIfStalled(); held != nil {
		return 0, held
	}
	return n, err
}

// Close implements net.Conn.
func (c *stallableConn) Close() error {
	c.shut.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// Connect opens a WebSocket. It also returns the HTTP status, which is 0 if there was no response.
func Connect(ctx context.Context, w World, d websocket.Dialer, url string, header map[string][]string) (*Conn, int, error) {
	c := &Conn{Frames: make(chan Message, MaxQueuedFrames)}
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
			return nil, resp.StatusCode, withReason(err, resp)
		}
		return nil, 0, err
	}
	ws.SetReadLimit(ReadLimit)
	c.Socket, c.WebSocket, c.Ponged = ws, ws, make(chan struct{}, 1)
	ws.SetPongHandler(func(string) error {
		select {
		case c.Ponged <- struct{}{}:
		default:
		}
		return nil
	})
	return c, resp.StatusCode, nil
}

// withReason adds the text of a refused handshake to its error.
func withReason(err error, resp *http.Response) error {
	body, _ := io.ReadAll(resp.Body) // gorilla has buffered at most 1 KiB
	reason := strings.Join(strings.Fields(string(body)), " ")
	if reason == "" || strings.HasPrefix(reason, "<") { // a proxy's error page
		return err
	}
	return fmt.Errorf("%w (%s)", err, jwt.ReplaceAllString(reason, "TOKEN"))
}

// jwt matches an access token, which LiveKit's refusals quote.
var jwt = regexp.MustCompile(`eyJ[\w.-]+`)

// Drop ends a connection without a close frame. If possible it closes only the sending side, so that the end of reading
// shows that the server has handled the loss.
func (c *Conn) Drop() {
	if half, ok := c.netConn.Conn.(interface{ CloseWrite() error }); !ok || half.CloseWrite() != nil {
		_ = c.Socket.Close()
	}
}

// Read queues incoming frames until the connection closes.
func (c *Conn) Read() {
	defer close(c.Frames)
	for {
		kind, data, err := c.Socket.ReadMessage()
		if err != nil {
			c.err = err
			return
		}
		c.Frames <- Message{kind, data, time.Now()} // cannot block forever: closeAndDrain empties the channel
	}
}

// IsTimeout reports whether an error is a network timeout.
func IsTimeout(err error) bool {
	ne, ok := errors.AsType[net.Error](err)
	return ok && ne.Timeout()
}

// CloseCode returns the close code and reason. The code is 1006 if there was no close frame.
func (c *Conn) CloseCode() (int, string) {
	if e, ok := errors.AsType[*websocket.CloseError](c.err); ok {
		return e.Code, e.Text
	}
	return websocket.CloseAbnormalClosure, fmt.Sprint(c.err)
}

// CloseAndDrain closes the connection, with a close frame unless code is 0, and waits until reading stops. It
// returns the first frames that no step has consumed.
func (c *Conn) CloseAndDrain(code int) (unread []string) {
	shut := func() { _ = c.Socket.Close() } // the connection is being discarded
	wait := time.NewTimer(CloseTimeout)
	defer wait.Stop()
	msg := websocket.FormatCloseMessage(code, "")
	if code == 0 || c.Socket.WriteControl(websocket.CloseMessage, msg, time.Now().Add(WriteTimeout)) != nil {
		shut()
	}
	for {
		select {
		case f, ok := <-c.Frames:
			if !ok {
				shut()
				c.Over = true
				return unread
			}
			if len(unread) < MaxShownFrames {
				unread = append(unread, "< "+f.String())
			}
		case <-wait.C:
			shut()
		}
	}
}
