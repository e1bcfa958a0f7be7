package dialects

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
	"golang.org/x/time/rate"

	"dragoman/bridge"
)

// Options holds a dialect's connection options.
type Options struct {
	Subprotocols []string    // the first one that the client also offers is selected
	Limits       Limits      // zero fields use DefaultLimits; the operator's limits take precedence
	Silent       bool        // close connections without a close frame
	Header       http.Header // added to the response to the handshake; may be nil
	// Before, if not nil, is called before the upgrade, for dialects that refuse clients with an HTTP response. It
	// returns false if it has responded.
	Before func() bool
	// Heartbeat is the interval of empty binary frames, by which a client can detect a dead connection. 0: none.
	Heartbeat time.Duration
	// OtherRooms selects when the client shows the participants of other breakout rooms.
	OtherRooms bridge.OtherRooms
}

const frameBuffer = 1 << 10 // bytes; most frames are shorter, and longer ones bypass the buffer

var lastConn atomic.Uint64 // makes ConnIDs unique in this process

// Serve upgrades the request and runs the handler until either side closes. It returns when the connection has
// ended and all its sessions have left.
func Serve(w http.ResponseWriter, r *http.Request, env Env, o Options, s ConnHandler) {
	if err := env.CheckOrigin(r); err != nil {
		http.Error(w, bridge.MessageOf(err), http.StatusForbidden)
		return
	}
	if o.Before != nil && !o.Before() {
		return
	}
	up := websocket.Upgrader{
		Subprotocols: o.Subprotocols,
		// With a buffer size, the upgrader reads the connection directly. Reading through net/http would cancel
		// the request's context when the client disconnects, which would look like a shutdown.
		ReadBufferSize: frameBuffer, WriteBufferSize: frameBuffer,
		// Deployed clients are commonly served from other origins. A room is protected by its secret, not by the
		// origin (dialects/ahoy/PROTOCOL.md 2, dialects/spreed/PROTOCOL.md 2).
		CheckOrigin: func(*http.Request) bool { return true },
	}
	cork := &corkConn{lock: make(chan struct{}, 1)}
	ws, err := up.Upgrade(corkHijacker{w, cork}, r, o.Header)
	if err != nil {
		return // Upgrade has sent the error response
	}
	serve(r.Context(), &Conn{Request: r, Remote: Remote(r), Client: r.UserAgent(), Env: env, transport: socket{ws}, cork: cork}, o, s)
}

// ServeRaw runs the handler on a plain TCP connection until either side closes or ctx is done. It returns when the
// connection has ended and all its sessions have left.
func ServeRaw(ctx context.Context, nc net.Conn, env Env, o Options, f Framer, s ConnHandler) {
	remote := Remote(&http.Request{RemoteAddr: nc.RemoteAddr().String()})
	c := &Conn{Remote: remote, Env: env}
	c.transport = stream{nc, &markedFramer{Framer: f, isTest: &c.isTest}, bufio.NewReaderSize(nc, frameBuffer)}
	serve(ctx, c, o, s)
}

func serve(ctx context.Context, c *Conn, o Options, s ConnHandler) {
	c.ID = ConnID(lastConn.Add(1))
	c.otherRooms = o.OtherRooms
	limits := c.Env.Limits
	if c.Env.Now != nil {
		limits = c.Env.Now()
	}
	c.limits = limits.Or(o.Limits).Or(DefaultLimits)
	c.limits.Ping = min(c.limits.Ping, maxPingInterval)
	c.wake, c.timers = make(chan struct{}, 1), newTimers()
	c.pongs = make(chan struct{}, 1)
	c.logins = watchedLogins{lifetime: ctx, signal: make(chan struct{}, 1)}
	c.Log = c.Env.Log.With("conn", uint64(c.ID))
	if o.Heartbeat > 0 {
		var stop func()
		c.transport, stop = startHeartbeat(c.transport, c.cork, o.Heartbeat)
		defer stop()
	}
	defer c.transport.net().Close()
	if n := c.Env.Counts; n != nil {
		n.Accepted.Add(1)
		n.Open.Add(1)
		defer n.Open.Add(-1)
	}
	c.Log.Info("connected", "remote", c.Remote)
	if c.Env.Observer != nil {
		c.observer = c.Env.Observer.Connected(c)
	}
	err := errPanicked
	defer func() { // deferred, so that the sessions leave even if the handler panics
		if sentClose := c.end(err, s, o.Silent); sentClose {
			c.linger()
		}
		c.Log.Info("disconnected", "err", err)
	}()
	err = c.run(ctx, s)
}

var errPanicked = errors.New("the connection handler panicked")

// run is the connection's main loop. It selects over client frames, room events and timers.
func (c *Conn) run(ctx context.Context, s ConnHandler) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	if err := s.Open(ctx, c); err != nil {
		return err
	}
	frames, idle := make(chan Frame), make(chan struct{})
	c.returning = connReturn{ConnHandler: s, frames: frames, idle: idle}
	s = &c.returning
	done := make(chan struct{})
	go func() {
		defer close(done)
		err := c.read(ctx, frames, idle)
		c.waitForLastFrame(ctx, idle)
		stop(err)
	}()
	defer func() {
		stop(nil)
		c.transport.interrupt(time.Unix(1, 0)) // stops the reader
		<-done
	}()
	c.requireWithin(c.limits.First, func() bool { return c.gotFrame })
	c.requireWithin(c.limits.Join, func() bool { return c.joined })
	ping := time.NewTicker(c.limits.Ping)
	defer ping.Stop()
	for c.broken == nil {
		var err error
		select {
		case f := <-frames:
			c.noteFrame()
			err = c.handleSeries(ctx, s, f, frames)
		case idle <- struct{}{}:
		case <-c.wake:
			c.confirmChat(ctx)
			err = c.dispatchEvents(ctx, s)
		case <-c.Revoked():
			err = c.EndRevoked(ctx)
		case <-c.timers.clock.C:
			err = c.timers.run(ctx)
		case <-c.pongs:
			c.liveness.duplicate = false
			c.scheduleReconnects()
			c.confirmChat(ctx)
			err = c.requestChatConfirmation() // for further messages
		case <-ping.C:
			c.countUse()
			err = c.markChatAndPing()
		case <-ctx.Done():
			return causeOfEnd(ctx)
		}
		if err != nil {
			return err
		}
		c.creditPeers()
	}
	return c.handleLastFrames(ctx, s, frames, idle)
}

// causeOfEnd returns why the main loop's context is done.
func causeOfEnd(ctx context.Context) error {
	if cause := context.Cause(ctx); errors.Is(cause, ErrGone) {
		return cause
	}
	return ErrShutdown
}

// handleLastFrames handles the unread frames after a write has failed. Events stay unread, for a client that resumes.
func (c *Conn) handleLastFrames(ctx context.Context, s ConnHandler, frames <-chan Frame, idle chan<- struct{}) error {
	for late := time.After(lastFramesTime); ; {
		select {
		case f := <-frames:
			if err := c.handleSeries(ctx, s, f, frames); err != nil {
				return err
			}
		case idle <- struct{}{}:
		case <-late:
			return c.broken
		case <-ctx.Done():
			return causeOfEnd(ctx)
		}
	}
}

// lastFramesTime bounds handleLastFrames. Usually the reader reaches the end of the connection first.
const lastFramesTime = 2 * time.Second

// requireWithin ends the connection unless ok returns true after d. A negative d disables the check.
func (c *Conn) requireWithin(d time.Duration, ok func() bool) {
	if d < 0 {
		return
	}
	c.After(d, func(context.Context) error {
		if ok() {
			return nil
		}
		if n := c.Env.Counts; n != nil {
			n.Timeouts.Add(1)
		}
		return ErrTimeout
	})
}

// dispatchEvents passes the pending events of all sessions to the handler. A session that the handler releases
// gets no further events.
func (c *Conn) dispatchEvents(ctx context.Context, s ConnHandler) error {
	c.unread = append(c.unread[:0], c.sessions...) // a copy, because the handler may join and leave
	for _, x := range c.unread {
		if !c.Has(x) || c.broken != nil {
			continue
		}
		events, lost := x.Drain(ctx)
		if err := c.handleEvents(ctx, s, x, events); err != nil {
			return err
		}
		if lost == nil || !c.Has(x) || c.broken != nil {
			continue
		}
		if n := c.Env.Counts; n != nil && bridge.CodeOf(lost) == bridge.Lagged {
			n.Lagged.Add(1)
		}
		c.Release(x)
		if err := s.Lost(ctx, c, x, lost); err != nil {
			return err
		}
	}
	clear(c.unread)
	return c.requestChatConfirmation()
}

// handleEvents passes events of one session to the handler. The frames of consecutive roster events are sent together,
// as are public messages and the ping that confirms them.
func (c *Conn) handleEvents(ctx context.Context, s ConnHandler, x *bridge.Session, events []bridge.Event) (err error) {
	const minCorked = 2
	defer func() { err = cmp.Or(err, c.setCorked(false)) }()
	pingFollows := false
	for i, e := range events {
		if !c.Has(x) {
			break
		}
		pingFollows = isPublicChat(e) && x.NeedsChatConfirmation()
		corked := pingFollows || len(events) >= minCorked && bridge.IsRosterEvent(e)
		if err := cmp.Or(c.setCorked(corked), c.checkLiveness(x, e)); err != nil || c.broken != nil {
			x.Requeue(events[i:])
			return err
		}
		if o, ok := c.observer.(RoomObserver); ok {
			o.Event(x, e)
		}
		c.creditArrival(x, e)
		if err := c.handleEvent(ctx, s, x, e); err != nil {
			x.Requeue(events[i+1:])
			return err
		}
	}
	if pingFollows {
		return c.requestChatConfirmation()
	}
	return nil
}

func (c *Conn) setCorked(on bool) error { return c.writeError(c.cork.setCorked(on)) }

// Has reports whether a session is attached to the connection.
func (c *Conn) Has(x *bridge.Session) bool { return slices.Contains(c.sessions, x) }

// read passes frames to the main loop one at a time. It reads the next frame only after the previous one was
// accepted, which applies backpressure to the client.
func (c *Conn) read(ctx context.Context, frames chan<- Frame, idle <-chan struct{}) error {
	tokens, renew := rate.NewLimiter(rate.Limit(c.limits.Rate), c.limits.Burst), true
	c.handleControlFrames(ctx, idle)
	var delayed time.Duration // by the handler, since the last renewal
	for {
		if renew {
			delayed = 0
			c.transport.setPongDeadline(c.limits.Pong)
		}
		if ctx.Err() != nil {
			return ErrGone // the renewed deadline may have overwritten the interrupt; see handleControlFrames
		}
		f, err := c.transport.read(c.limits.Read)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrGone, err)
		}
		c.observe(In, f)
		if n := c.Env.Counts; n != nil {
			n.FramesIn.Add(1)
			n.BytesIn.Add(int64(len(f.Data)))
		}
		wait := time.Duration(0)
		if !c.takeResponseCredit() {
			wait = tokens.Reserve().Delay()
		}
		if wait > 0 && !c.throttle(ctx, wait) {
			return ErrGone
		}
		begin := time.Now()
		select {
		case frames <- f:
		case <-ctx.Done():
			return ErrGone
		}
		// While the server delays reading, the client's pongs wait in the socket, so renew the deadline. Otherwise
		// a client that sends frames but no pongs is not reading.
		delayed += time.Since(begin)
		renew = c.limits.Talks || wait > 0 || delayed > maxHandlerDelay
	}
}

// maxHandlerDelay is how long the reader may wait for the handler before the client's pong deadline is renewed.
const maxHandlerDelay = time.Second

// waitForLastFrame gives the handler time to finish the frame that the client sent just before disconnecting.
func (c *Conn) waitForLastFrame(ctx context.Context, idle <-chan struct{}) {
	select {
	case <-idle:
	case <-time.After(maxHandlerDelay):
	case <-ctx.Done():
	}
}

// handleControlFrames installs the ping and pong handlers. A ping gets its pong only after all earlier frames are
// handled. That is the only way to confirm a message that has no response, and transcript replays use it to keep
// their clients in order.
func (c *Conn) handleControlFrames(ctx context.Context, idle <-chan struct{}) {
	pong := func() error {
		c.transport.setPongDeadline(c.limits.Pong)
		return ctx.Err() // the renewal may have overwritten the deadline that stops the reader
	}
	c.transport.onControl(func() error {
		begin := time.Now()
		select {
		case <-idle:
		case <-ctx.Done():
		}
		if time.Since(begin) > maxHandlerDelay {
			return pong()
		}
		return ctx.Err()
	}, func(payload string) error {
		c.chat.notePong(payload)
		select {
		case c.pongs <- struct{}{}:
		default: // a signal is already pending
		}
		return pong()
	})
}

func (c *Conn) throttle(ctx context.Context, d time.Duration) bool {
	if n := c.Env.Counts; n != nil {
		n.Throttled.Add(1)
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// Limits on how long and how much to keep reading before closing a connection.
const (
	lingerTime  = time.Second
	lingerBytes = 1 << 20
)

// linger reads until the client has closed its side. Closing a TCP connection with unread data resets it, and the
// last frames, such as the close frame, may then never arrive.
func (c *Conn) linger() {
	c.transport.interrupt(time.Now().Add(lingerTime))
	_, _ = io.CopyN(io.Discard, c.transport.net(), lingerBytes) // any result ends the connection
}

// endTime bounds ConnHandler.Close and leaving all rooms, in total.
const endTime = 5 * time.Second

// end sends the close frame and then leaves the rooms. It reports whether a close frame was sent.
func (c *Conn) end(err error, s ConnHandler, silent bool) (sentClose bool) {
	defer c.countLoss(err).End()
	c.ended = true
	if c.observer != nil {
		c.observer.Closed(c.ending(err, silent))
		c.observer = nil
	}
	sentClose = errors.Is(err, websocket.ErrReadLimit) // the WebSocket library has sent 1009
	if code, reason := closeCode(err); code != 0 && !silent {
		sentClose = true
		c.transport.sendClose(code, reason)
	}
	// The request's context may be canceled, but the sessions must still leave.
	ctx, cancel := context.WithTimeout(context.Background(), endTime)
	defer cancel()
	if isOrderlyClose(err) {
		for _, x := range c.sessions {
			x.NoteHangup()
		}
	}
	c.confirmChat(ctx)
	s.Close(ctx, c, err)
	for _, x := range c.sessions {
		if failed := x.Leave(ctx, leaveReason(err)); failed != nil {
			c.Log.Warn("could not leave the room after a disconnect", "err", failed)
		}
	}
	c.releaseTurns()
	c.timers.clock.Stop()
	return sentClose
}

// isOrderlyClose reports whether the client has closed the connection on purpose. A browser's close() sends no code by default.
func isOrderlyClose(err error) bool {
	e, ok := errors.AsType[*websocket.CloseError](err)
	return errors.Is(err, ErrGone) && (leaveReason(err) == bridge.ByWish || ok && e.Code == websocket.CloseNoStatusReceived)
}

// leaveReason returns the leave reason for the error that ended a connection. The close codes 1000 and 1001 count
// as a voluntary leave.
func leaveReason(err error) bridge.Reason {
	if errors.Is(err, ErrShutdown) {
		return bridge.ByShutdown
	}
	code := 0
	if h, ok := errors.AsType[*Hangup](err); ok {
		code = h.Code
	} else if e, ok := errors.AsType[*websocket.CloseError](err); ok {
		code = e.Code
	}
	if code == websocket.CloseNormalClosure || code == websocket.CloseGoingAway {
		return bridge.ByWish
	}
	return bridge.ByLoss
}

// closeCode returns the close code and reason for the error that ended a connection. Code 0 means no close frame.
func closeCode(err error) (code int, reason string) {
	if h, ok := errors.AsType[*Hangup](err); ok {
		return h.Code, h.Reason
	}
	switch {
	case errors.Is(err, ErrGone):
		return 0, ""
	case errors.Is(err, ErrShutdown):
		return websocket.CloseGoingAway, "going away"
	case errors.Is(err, ErrTimeout), bridge.CodeOf(err) == bridge.Lagged:
		return websocket.ClosePolicyViolation, "too slow"
	}
	return websocket.CloseInternalServerErr, "internal error"
}
