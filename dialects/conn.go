package dialects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

// A Frame is one WebSocket message.
type Frame struct {
	Binary bool
	Data   []byte
}

// A ConnHandler implements a dialect on one connection. Its methods are called from one goroutine, so it needs no
// lock. An error ends the connection; see Hangup.
type ConnHandler interface {
	// Open is called once, before anything else.
	Open(ctx context.Context, c *Conn) error
	// Frame handles a frame from the client.
	Frame(ctx context.Context, c *Conn, f Frame) error
	// Event handles an event of one of the connection's sessions.
	Event(ctx context.Context, c *Conn, s *bridge.Session, e bridge.Event) error
	// Lost is called after the last event of a session that the room has ended. The session has already been
	// released.
	Lost(ctx context.Context, c *Conn, s *bridge.Session, err error) error
	// Close is called once, with the error that ended the connection. Sessions that are still attached leave their
	// rooms afterwards. ctx has a short deadline.
	Close(ctx context.Context, c *Conn, err error)
}

// Hangup is an error that closes the connection with a close frame (RFC 6455,
// 7.4). Code 0 closes without one.
type Hangup struct {
	Code   int
	Reason string // at most 123 bytes
}

// Error implements error.
func (h *Hangup) Error() string { return fmt.Sprintf("closed by the server: %d %s", h.Code, h.Reason) }

// Errors that end a connection, besides a Hangup and the handler's own errors.
var (
	ErrGone     = errors.New("client connection lost")
	ErrTimeout  = errors.New("the client timed out")
	ErrShutdown = errors.New("the server is shutting down")
)

// Conn is one client's connection. It may be used only from the goroutine that calls its handler.
type Conn struct {
	ID      ConnID
	Request *http.Request // nil on a raw TCP connection
	Remote  netip.Addr
	Client  string // the user agent or SDK, which Attach passes to the session
	Log     *slog.Logger
	Env     Env

	otherRooms bridge.OtherRooms // see Options

	transport transport
	cork      *corkConn    // below the transport; may be nil
	observer  ConnObserver // may be nil
	limits    Limits
	wake      chan struct{} // signalled by the outboxes of all sessions
	sessions  []*bridge.Session
	unread    []*bridge.Session // scratch copy of sessions for dispatchEvents
	joined    bool              // a session has been attached
	gotFrame  bool              // a frame has been received
	isTest    atomic.Bool       // the client has sent TestPreamble
	broken    error             // of the first write to a client that has gone; see deferFailure
	ended     bool              // the main loop has returned
	timers    timers
	offers    offerQueue
	series    *series // nil unless a frame is being handled
	returning connReturn
	liveness  livenessFailure
	chat      chatConfirmation
	move      bridge.Secret // the ticket of the client's storedMove; may be empty
	silent    map[bridge.PeerID]*silentPeer
	replaced  time.Time     // when a silent peer was last reconnected
	pongs     chan struct{} // signalled by the reader
	logins    watchedLogins
	owed      atomic.Int64 // responses that the client still owes
	peakPeers int          // most peers that the sessions have had at one time
}

// Wake returns the channel to use as JoinRequest.Wake.
func (c *Conn) Wake() chan struct{} { return c.wake }

// Attach delivers a session's events to this connection's handler. The session must have been joined with Wake.
func (c *Conn) Attach(s *bridge.Session) {
	s.SetClient(c.describeClient())
	c.joined = true
	c.creditDecisions(len(s.At.Knocking))
	if s.At.Self.Role >= bridge.Moderator {
		c.creditDecisions(len(s.At.Participants))
	}
	c.sessions = append(c.sessions, s)
	if c.observer != nil {
		c.observer.Session(s, true)
	}
	s.SelectOtherRooms(c.otherRooms) // after the observer has read the whole snapshot
	c.signalWake()                   // events may already be pending
}

// Release detaches a session, so that it does not leave its room when the connection ends.
func (c *Conn) Release(s *bridge.Session) {
	c.sessions = slices.DeleteFunc(c.sessions, func(x *bridge.Session) bool { return x == s })
	if c.observer != nil {
		c.observer.Session(s, false)
	}
}

// Join joins a room with this connection's wake channel and address, and attaches the session.
func (c *Conn) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	req.Wake, req.Remote = c.wake, c.Remote
	if c.observer != nil {
		c.observer.Joining(req.Room)
	}
	s, err := c.joinCurrentRoom(ctx, req)
	if err != nil {
		if c.observer != nil {
			c.observer.JoinFailed(req, err)
		}
		return nil, err
	}
	c.Attach(s)
	if o, ok := c.observer.(RoomObserver); ok {
		o.Admitted(req, s)
	}
	return s, nil
}

// Leave leaves a session's room and releases it.
func (c *Conn) Leave(ctx context.Context, s *bridge.Session, r bridge.Reason) error {
	c.Release(s)
	return s.Leave(ctx, r)
}

// Write sends a text frame. It blocks for at most the write deadline. Meanwhile the room's events accumulate in
// the bounded outbox. A frame for a client that has just gone is discarded without an error.
func (c *Conn) Write(data []byte) error { return c.WriteFrame(Frame{Data: data}) }

// WriteFrame is Write for frames of either kind.
func (c *Conn) WriteFrame(f Frame) error {
	if c.series.hold(f) {
		return nil
	}
	return c.sendFrame(f)
}

func (c *Conn) sendFrame(f Frame) error {
	c.observe(Out, f)
	if n := c.Env.Counts; n != nil {
		n.FramesOut.Add(1)
		n.BytesOut.Add(int64(len(f.Data)))
	}
	return c.writeError(c.transport.write(f, c.limits.Write))
}

// writeError counts a failed write, and returns the error for the handler.
func (c *Conn) writeError(err error) error {
	if err == nil {
		return nil
	}
	if n := c.Env.Counts; n != nil && errors.Is(err, os.ErrDeadlineExceeded) {
		n.Lagged.Add(1)
	}
	return c.deferFailure(err)
}

// deferFailure stores the error of a write to a client that has gone, and returns nil. The handler thus finishes its work,
// and the main loop reads the client's last frames, which may hold a leave. A timeout ends the connection immediately.
func (c *Conn) deferFailure(err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%w: %w", ErrGone, err)
	if e, ok := errors.AsType[net.Error](err); c.ended || ok && e.Timeout() {
		return err
	}
	c.broken = cmp.Or(c.broken, err)
	return nil
}

// After calls f from the handler's goroutine once d has passed. The returned function cancels the call and is
// idempotent.
func (c *Conn) After(d time.Duration, f func(ctx context.Context) error) (cancel func()) {
	return c.timers.add(time.Now().Add(d), f)
}

// Refused counts a frame that the handler has rejected.
func (c *Conn) Refused() {
	if n := c.Env.Counts; n != nil {
		n.Refused.Add(1)
	}
}

func (c *Conn) observe(dir Direction, f Frame) {
	if c.Env.Tap != nil {
		c.Env.Tap.Frame(c.ID, dir, f.Data)
	}
	if c.observer != nil {
		c.observer.Frame(dir, f)
	}
}

func (c *Conn) signalWake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}
