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
	server  *server
	conn    *dialects.Conn
	wrapped bool          // messages are wrapped into an array (PROTOCOL.md 3.2)
	account account       // the connection's login
	session bridge.Secret // the web proxy session; empty on other routes

	// formerParty is the ended party whose session token the client has presented. The next join reuses the ID, by which
	// the room recognizes a guest after a restart or a failover.
	formerParty formerParty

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
func (h *connHandler) Open(_ context.Context, c *dialects.Conn) error {
	h.conn = c
	h.watchLogin()
	if h.session != "" {
		c.After(sessionRenew, h.renewSession)
	}
	return nil
}

// Frame implements dialects.ConnHandler.
func (h *connHandler) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	if !h.encodingKnown { // a message in an unknown encoding is rejected in JSON
		h.encoding, h.encodingKnown = rose.Detect(f.Data)
	}
	if reject := h.server.refuseOversized(h.encoding, f.Data); reject != nil {
		return h.write(reject)
	}
	m, err := h.encoding.Decode(f.Data)
	switch {
	case m == nil:
		c.Refused()
		return h.write(rose.Refuse(0, rose.UnexpectedChildOperation, err.Error()))
	case m.Invoke == nil:
		return nil // only an invoke gets a response
	}
	in := parseInvoke(m.Invoke, err)
	c.ReportUnsupported(in.unknown)
	if in.problem != nil {
		c.Refused()
		return h.writeUnless(in.event, in.problem)
	}
	if in.ignored {
		return nil
	}
	return h.executeInvoke(ctx, m.Invoke, in)
}

// executeInvoke executes an invoke and sends the response.
func (h *connHandler) executeInvoke(ctx context.Context, m *rose.Invoke, in invoke) error {
	c := &caller{server: h.server, account: h.account, request: h.conn.Request, handler: h}
	if m.Authentication != nil {
		a, err := h.server.authenticateInvoke(ctx, h.conn.Request, m.Authentication)
		if err != nil {
			return h.writeUnless(in.event, rose.Refuse(m.InvokeID, rose.AuthenticationFailed, bridge.MessageOf(err)))
		}
		c.account = a
	}
	h.busy = true
	out, err := c.perform(ctx, in.op, in.argument)
	h.busy = false
	if err == nil && out.finish != nil {
		return h.respondAsync(ctx, m.InvokeID, out)
	}
	if err := h.respond(m.InvokeID, in, out.value, err); err != nil {
		return err
	}
	return h.flush()
}

// respond sends the result or the error of an invoke, unless the invoke is an event.
func (h *connHandler) respond(id int64, in invoke, v rose.Value, err error) error {
	if err != nil {
		h.conn.Refused()
		h.conn.Log.Debug("operation refused", "operation", in.op.Name, "err", err)
	}
	switch {
	case in.event:
		return nil
	case err != nil:
		return h.write(rose.Fail(id, failureOf(err).onWire()))
	}
	return h.write(rose.Answer(id, v))
}

// flush sends the events that were deferred until after a response.
func (h *connHandler) flush() error {
	for len(h.deferred) > 0 {
		f := h.deferred[0]
		h.deferred = h.deferred[1:]
		if err := f(); err != nil {
			return err
		}
	}
	return nil
}

// afterResponse calls f immediately or, during an operation, after its response.
func (h *connHandler) afterResponse(f func() error) error {
	if h.busy {
		h.deferred = append(h.deferred, f)
		return nil
	}
	return f()
}

// pollInterval is how often the connection checks whether a slow operation has finished.
const pollInterval = 20 * time.Millisecond

// respondAsync runs out.finish in a goroutine and responds when it has returned. The connection keeps handling
// messages meanwhile. The goroutine ends with the connection at the latest.
func (h *connHandler) respondAsync(ctx context.Context, id int64, out outcome) error {
	done := make(chan struct{})
	h.pending++
	go func() {
		defer close(done)
		out.finish(ctx)
	}()
	var poll func(context.Context) error
	poll = func(context.Context) error {
		select {
		case <-done:
			h.pending--
			return h.write(rose.Answer(id, out.value))
		default:
			h.conn.After(pollInterval, poll)
			return nil
		}
	}
	h.conn.After(0, poll)
	return h.flush()
}

// write sends a message in the client's encoding.
func (h *connHandler) write(m *rose.Message) error { return h.writeEncoded(h.encoding.Encode(m)) }

func (h *connHandler) writeEncoded(data []byte) error {
	if h.disconnected {
		return nil
	}
	if h.wrapped && h.encoding == rose.JSON {
		data = slices.Concat([]byte("["), data, []byte("]"))
	}
	return h.conn.WriteFrame(dialects.Frame{Binary: h.encoding == rose.BER, Data: data})
}

func (h *connHandler) writeUnless(event bool, m *rose.Message) error {
	if event {
		return nil
	}
	return h.write(m)
}

// sendEvent sends an event. During an operation the event follows the response.
func (h *connHandler) sendEvent(id int64, argument rose.Value) error {
	op, _ := rose.Lookup(id, "")
	return h.afterResponse(func() error { return h.write(op.Call(rose.EventID, argument)) })
}

// Event implements dialects.ConnHandler.
func (h *connHandler) Event(ctx context.Context, _ *dialects.Conn, x *bridge.Session, e bridge.Event) error {
	for _, ms := range h.memberships {
		switch x {
		case ms.session:
			return ms.handleEvent(ctx, e)
		case ms.inbox:
			return ms.onInboxEvent(ctx, e)
		}
	}
	return nil
}

// Lost implements dialects.ConnHandler. It ends the party whose session was lost.
func (h *connHandler) Lost(ctx context.Context, _ *dialects.Conn, x *bridge.Session, err error) error {
	for _, ms := range h.memberships {
		if ms.session == x {
			h.conn.Log.Info("party lost its room session", "participant", ms.id, "err", err)
			ms.end(ctx)
			if bridge.CodeOf(err) == bridge.Lagged {
				return err
			}
			if h.shuttingDown && len(h.memberships) == 0 {
				return &dialects.Hangup{Code: websocket.CloseGoingAway, Reason: "going away"}
			}
			return nil
		}
	}
	return nil
}

// Close implements dialects.ConnHandler. The parties of a disconnected client stay in the room until their
// keepalive deadline; see linger.
func (h *connHandler) Close(ctx context.Context, c *dialects.Conn, err error) {
	h.disconnected = true
	for _, ms := range slices.Clone(h.memberships) {
		ms.talk.stop()
		c.Release(ms.session)
		c.Release(ms.inbox)
		if errors.Is(err, dialects.ErrShutdown) {
			_ = ms.session.Leave(ctx, bridge.ByShutdown) // the node is shutting down, so an error does not matter
			ms.end(ctx)
		}
	}
}

// linger keeps the parties of a disconnected client until the client reconnects or their keepalive deadline passes
// (PROTOCOL.md 10). It runs in the goroutine that served the connection, and handles the calls that arrive over
// the bus.
func (h *connHandler) linger(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	h.drainEvents(ctx)
	for len(h.memberships) > 0 {
		next := h.memberships[0].deadline
		for _, ms := range h.memberships {
			if ms.deadline.Before(next) {
				next = ms.deadline
			}
		}
		timer.Reset(time.Until(next))
		select {
		case <-h.conn.Wake():
			h.drainEvents(ctx)
		case <-h.conn.Revoked():
			_ = h.conn.EndRevoked(ctx) // there is no connection left to close
		case <-timer.C:
			h.removeExpired(ctx, bridge.ByLoss)
		case <-ctx.Done():
			h.removeAll()
		}
	}
}

// drainEvents handles the pending events of a disconnected client's parties.
func (h *connHandler) drainEvents(ctx context.Context) {
	for _, ms := range slices.Clone(h.memberships) {
		for _, x := range []*bridge.Session{ms.inbox, ms.session} {
			if !slices.Contains(h.memberships, ms) {
				break // the party was taken over or has ended
			}
			events, lost := x.Drain(ctx)
			for _, e := range events {
				if slices.Contains(h.memberships, ms) {
					_ = h.Event(ctx, h.conn, x, e) // cannot fail, because nothing is written
				}
			}
			if lost != nil && slices.Contains(h.memberships, ms) {
				ms.end(ctx)
			}
		}
	}
}

// removeExpired removes the parties whose keepalive deadline has passed.
func (h *connHandler) removeExpired(ctx context.Context, why bridge.Reason) {
	for _, ms := range slices.Clone(h.memberships) {
		if !time.Now().Before(ms.deadline) {
			_ = ms.session.Leave(ctx, why) // Leave is idempotent, and the room may already be closed
			ms.end(ctx)
		}
	}
}

// removeAll removes all parties when the node shuts down.
func (h *connHandler) removeAll() {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	for _, ms := range slices.Clone(h.memberships) {
		_ = ms.session.Leave(ctx, bridge.ByShutdown)
		ms.end(ctx)
	}
}

// checkKeepAlive removes the party if its keepalive deadline has passed.
func (ms *membership) checkKeepAlive(ctx context.Context) error {
	if rest := time.Until(ms.deadline); rest > 0 {
		ms.after(rest, ms.checkKeepAlive)
		return nil
	}
	h := ms.handler
	if err := ms.sendSelfRemoved(rose.ReasonTimeout, bridge.ParticipantID{}, ""); err != nil {
		return err
	}
	if err := h.conn.Leave(ctx, ms.session, bridge.TooSlow); err != nil {
		h.conn.Log.Warn("could not leave the room after a keepalive timeout", "err", err)
	}
	ms.end(ctx)
	if len(h.memberships) == 0 {
		return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "no keepalive"}
	}
	return nil
}

// serve runs a connection.
func (srv *server) serve(w http.ResponseWriter, r *http.Request, h *connHandler) {
	h.server = srv
	dialects.Serve(w, r, srv.env, dialects.Options{Limits: connLimits(), OtherRooms: bridge.OtherRoomsNever}, h)
	h.linger(r.Context())
}
