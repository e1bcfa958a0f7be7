package asn

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// connHandler handles the asn protocol on one connection.
type connHandler struct {
	d       *server
	c       *dialects.Conn
	wrapped bool          // messages are wrapped into an array (PROTOCOL.md 3.2)
	account account       // the connection's login
	session bridge.Secret // the web proxy session; empty on other routes

	encodingKnown bool          // the first message has determined the encoding
	encoding      rose.Encoding // PROTOCOL.md 3.4
	memberships   []*membership // the parties of this connection, oldest first
	busy          bool          // an operation is running; events wait until its response is sent
	deferred      []func() error
	pending       int  // responses that respondAsync has not sent yet
	disconnected  bool // the client has disconnected; nothing is sent
	shuttingDown  bool // the node is shutting down; the connection closes after its last party
}

// Open implements dialects.ConnHandler.
func (s *connHandler) Open(_ context.Context, c *dialects.Conn) error {
	s.c = c
	s.watchLogin()
	if s.session != "" {
		c.After(sessionRenew, s.renewSession)
	}
	return nil
}

// Frame implements dialects.ConnHandler.
func (s *connHandler) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	if !s.encodingKnown { // a message in an unknown encoding is rejected in JSON
		s.encoding, s.encodingKnown = rose.Detect(f.Data)
	}
	if reject := s.d.refuseOversized(s.encoding, f.Data); reject != nil {
		return s.write(reject)
	}
	m, err := s.encoding.Decode(f.Data)
	switch {
	case m == nil:
		c.Refused()
		return s.write(rose.Refuse(0, rose.UnexpectedChildOperation, err.Error()))
	case m.Invoke == nil:
		return nil // only an invoke gets a response
	}
	in := parseInvoke(m.Invoke, err)
	if in.problem != nil {
		c.Refused()
		return s.writeUnless(in.event, in.problem)
	}
	if in.ignored {
		return nil
	}
	return s.executeInvoke(ctx, m.Invoke, in)
}

// executeInvoke executes an invoke and sends the response.
func (s *connHandler) executeInvoke(ctx context.Context, m *rose.Invoke, in invoke) error {
	c := &caller{d: s.d, account: s.account, request: s.c.Request, handler: s}
	if m.Authentication != nil {
		a, err := s.d.authenticateInvoke(ctx, s.c.Request, m.Authentication)
		if err != nil {
			return s.writeUnless(in.event, rose.Refuse(m.InvokeID, rose.AuthenticationFailed, bridge.MessageOf(err)))
		}
		c.account = a
	}
	s.busy = true
	out, err := c.perform(ctx, in.op, in.argument)
	s.busy = false
	if err == nil && out.finish != nil {
		return s.respondAsync(ctx, m.InvokeID, out)
	}
	if err := s.respond(m.InvokeID, in, out.value, err); err != nil {
		return err
	}
	return s.flush()
}

// respond sends the result or the error of an invoke, unless the invoke is an event.
func (s *connHandler) respond(id int64, in invoke, v rose.Value, err error) error {
	if err != nil {
		s.c.Refused()
		s.c.Log.Debug("operation refused", "operation", in.op.Name, "err", err)
	}
	switch {
	case in.event:
		return nil
	case err != nil:
		return s.write(rose.Fail(id, failureOf(err).onWire()))
	}
	return s.write(rose.Answer(id, v))
}

// flush sends the events that were deferred until after a response.
func (s *connHandler) flush() error {
	for len(s.deferred) > 0 {
		f := s.deferred[0]
		s.deferred = s.deferred[1:]
		if err := f(); err != nil {
			return err
		}
	}
	return nil
}

// afterResponse calls f immediately or, during an operation, after its response.
func (s *connHandler) afterResponse(f func() error) error {
	if s.busy {
		s.deferred = append(s.deferred, f)
		return nil
	}
	return f()
}

// pollInterval is how often the connection checks whether a slow operation has finished.
const pollInterval = 20 * time.Millisecond

// respondAsync runs out.finish in a goroutine and responds when it has returned. The connection keeps handling
// messages meanwhile. The goroutine ends with the connection at the latest.
func (s *connHandler) respondAsync(ctx context.Context, id int64, out outcome) error {
	done := make(chan struct{})
	s.pending++
	go func() {
		defer close(done)
		out.finish(ctx)
	}()
	var poll func(context.Context) error
	poll = func(context.Context) error {
		select {
		case <-done:
			s.pending--
			return s.write(rose.Answer(id, out.value))
		default:
			s.c.After(pollInterval, poll)
			return nil
		}
	}
	s.c.After(0, poll)
	return s.flush()
}

// write sends a message in the client's encoding.
func (s *connHandler) write(m *rose.Message) error {
	if s.disconnected {
		return nil
	}
	data := s.encoding.Encode(m)
	if s.wrapped && s.encoding == rose.JSON {
		data = slices.Concat([]byte("["), data, []byte("]"))
	}
	return s.c.WriteFrame(dialects.Frame{Binary: s.encoding == rose.BER, Data: data})
}

func (s *connHandler) writeUnless(event bool, m *rose.Message) error {
	if event {
		return nil
	}
	return s.write(m)
}

// sendEvent sends an event. During an operation the event follows the response.
func (s *connHandler) sendEvent(id int64, argument rose.Value) error {
	op, _ := rose.Lookup(id, "")
	return s.afterResponse(func() error { return s.write(op.Call(rose.EventID, argument)) })
}

// Event implements dialects.ConnHandler.
func (s *connHandler) Event(ctx context.Context, _ *dialects.Conn, x *bridge.Session, e bridge.Event) error {
	for _, t := range s.memberships {
		switch x {
		case t.session:
			return t.handleEvent(ctx, e)
		case t.inbox:
			return t.onInboxEvent(ctx, e)
		}
	}
	return nil
}

// Lost implements dialects.ConnHandler. It ends the party whose session was lost.
func (s *connHandler) Lost(ctx context.Context, _ *dialects.Conn, x *bridge.Session, err error) error {
	for _, t := range s.memberships {
		if t.session == x {
			s.c.Log.Info("party lost its room session", "participant", t.id, "err", err)
			t.end(ctx)
			if bridge.CodeOf(err) == bridge.Lagged {
				return err
			}
			if s.shuttingDown && len(s.memberships) == 0 {
				return &dialects.Hangup{Code: websocket.CloseGoingAway, Reason: "going away"}
			}
			return nil
		}
	}
	return nil
}

// Close implements dialects.ConnHandler. The parties of a disconnected client stay in the room until their
// keepalive deadline; see linger.
func (s *connHandler) Close(ctx context.Context, c *dialects.Conn, err error) {
	s.disconnected = true
	for _, t := range slices.Clone(s.memberships) {
		t.talk.stop()
		c.Release(t.session)
		c.Release(t.inbox)
		if errors.Is(err, dialects.ErrShutdown) {
			_ = t.session.Leave(ctx, bridge.ByShutdown) // the node is shutting down, so an error does not matter
			t.end(ctx)
		}
	}
}

// linger keeps the parties of a disconnected client until the client reconnects or their keepalive deadline passes
// (PROTOCOL.md 10). It runs in the goroutine that served the connection, and handles the calls that arrive over
// the bus.
func (s *connHandler) linger(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	s.drainEvents(ctx)
	for len(s.memberships) > 0 {
		next := s.memberships[0].deadline
		for _, t := range s.memberships {
			if t.deadline.Before(next) {
				next = t.deadline
			}
		}
		timer.Reset(time.Until(next))
		select {
		case <-s.c.Wake():
			s.drainEvents(ctx)
		case <-s.c.Revoked():
			_ = s.c.EndRevoked(ctx) // there is no connection left to close
		case <-timer.C:
			s.removeExpired(ctx, bridge.ByLoss)
		case <-ctx.Done():
			s.removeAll()
		}
	}
}

// drainEvents handles the pending events of a disconnected client's parties.
func (s *connHandler) drainEvents(ctx context.Context) {
	for _, t := range slices.Clone(s.memberships) {
		for _, x := range []*bridge.Session{t.inbox, t.session} {
			if !slices.Contains(s.memberships, t) {
				break // the party was taken over or has ended
			}
			events, lost := x.Drain(ctx)
			for _, e := range events {
				if slices.Contains(s.memberships, t) {
					_ = s.Event(ctx, s.c, x, e) // cannot fail, because nothing is written
				}
			}
			if lost != nil && slices.Contains(s.memberships, t) {
				t.end(ctx)
			}
		}
	}
}

// removeExpired removes the parties whose keepalive deadline has passed.
func (s *connHandler) removeExpired(ctx context.Context, why bridge.Reason) {
	for _, t := range slices.Clone(s.memberships) {
		if !time.Now().Before(t.deadline) {
			_ = t.session.Leave(ctx, why) // Leave is idempotent, and the room may already be closed
			t.end(ctx)
		}
	}
}

// removeAll removes all parties when the node shuts down.
func (s *connHandler) removeAll() {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	for _, t := range slices.Clone(s.memberships) {
		_ = t.session.Leave(ctx, bridge.ByShutdown)
		t.end(ctx)
	}
}

// checkKeepAlive removes the party if its keepalive deadline has passed.
func (t *membership) checkKeepAlive(ctx context.Context) error {
	if rest := time.Until(t.deadline); rest > 0 {
		t.after(rest, t.checkKeepAlive)
		return nil
	}
	s := t.s
	if err := t.sendSelfRemoved(rose.ReasonTimeout, bridge.ParticipantID{}, ""); err != nil {
		return err
	}
	if err := s.c.Leave(ctx, t.session, bridge.TooSlow); err != nil {
		s.c.Log.Warn("could not leave the room after a keepalive timeout", "err", err)
	}
	t.end(ctx)
	if len(s.memberships) == 0 {
		return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "no keepalive"}
	}
	return nil
}

// serve runs a connection.
func (d *server) serve(w http.ResponseWriter, r *http.Request, s *connHandler) {
	s.d = d
	dialects.Serve(w, r, d.env, dialects.Options{Limits: connLimits()}, s)
	s.linger(r.Context())
}
