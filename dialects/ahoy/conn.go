package ahoy

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// connHandler is the state of one connection. A connection is in at most one conference.
type connHandler struct {
	cfg             Config
	names           *dialects.Directory
	conn            *dialects.Conn
	baseLog         *slog.Logger // the connection's logger, without room and participant
	membership      *membership  // nil unless the client has joined
	wait            *waitingJoin // nil unless the client is in the waiting room
	cancelJoinTimer func()       // cancels the join timer; may be nil

	malformed minuteCounter

	isWebUI            bool // the client is ahoy-ui
	wantsSessionEvents bool
	hasPassword        bool // in the join request
}

// A handler executes a request. The response is written before any message that the request causes (PROTOCOL.md
// 8.4).
type handler func(*connHandler, context.Context, message) (result, error)

// result is the outcome of a successful request.
type result struct {
	body  response // nil for a response with only the envelope
	then  func(context.Context) error
	later bool // the response is sent later
}

// requests has the handler of each client request (PROTOCOL.md 4).
var requests = map[string]handler{
	createRequest:   (*connHandler).create,
	joinRequest:     (*connHandler).join,
	leaveRequest:    (*connHandler).leave,
	kickRequest:     requireMembership((*membership).kick),
	lockRequest:     requireMembership((*membership).lock),
	describeRequest: requireMembership((*membership).describe),
	destroyRequest:  requireMembership((*membership).destroy),
	shareRequest:    requireMembership((*membership).share),
	mediaRequest:    requireMembership((*membership).media),
	chatRequest:     requireMembership((*membership).chat),
}

// responseHandlers has the handler of each client response (PROTOCOL.md 7).
var responseHandlers = map[string]func(*membership, context.Context, message) error{
	receiveResponse: (*membership).onReceiveResponse,
	sdpResponse:     (*membership).onSDPResponse,
}

// forbiddenReasons overrides the reason of status 403 for some requests (PROTOCOL.md 4.9).
var forbiddenReasons = map[string]string{describeRequest: "Forbidden"}

// requireMembership wraps f in a handler that refuses clients that have not joined.
func requireMembership(f func(*membership, context.Context, message) (result, error)) handler {
	return func(h *connHandler, ctx context.Context, m message) (result, error) {
		if h.membership == nil {
			return result{}, bridge.Errorf(bridge.Forbidden, "the client has not joined a conference")
		}
		return f(h.membership, ctx, m)
	}
}

// Open implements dialects.ConnHandler.
func (h *connHandler) Open(_ context.Context, c *dialects.Conn) error {
	h.conn, h.baseLog = c, c.Log
	return nil
}

// Frame implements dialects.ConnHandler.
func (h *connHandler) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	m, err := decode(f.Data)
	if err != nil {
		return h.onMalformedFrame(err)
	}
	if do := requests[m.kind]; do != nil {
		return h.handleRequest(ctx, m, do)
	}
	if do := responseHandlers[m.kind]; do != nil {
		if h.membership == nil {
			return nil
		}
		return do(h.membership, ctx, m)
	}
	c.ReportUnsupported(m.kind)
	if strings.HasSuffix(m.kind, requestSuffix) {
		c.Refused()
		return h.reply(m, nil, outcomes[bridge.NotSupported])
	}
	return nil
}

// handleRequest runs a handler and writes its response.
func (h *connHandler) handleRequest(ctx context.Context, m message, do handler) error {
	a, err := do(h, ctx, m)
	if err != nil {
		o := outcomeOf(err)
		if text := forbiddenReasons[m.kind]; text != "" && bridge.CodeOf(err) == bridge.Forbidden {
			o.reason = text
		}
		h.conn.Log.Debug("request refused", "request", m.kind, "code", o.status, "err", err)
		h.conn.Refused()
		if failed := h.reply(m, h.errorBody(err, &o), o); failed != nil {
			return failed
		}
		return h.noteRefusal(ctx, m.kind, err)
	}
	if !a.later {
		if err := h.reply(m, a.body, outcome{statusOK, "OK"}); err != nil {
			return err
		}
	}
	if a.then != nil {
		return a.then(ctx)
	}
	return nil
}

// errorBody returns the body of an error response, or nil if it has only the envelope. For a redirect it also
// changes o.
func (h *connHandler) errorBody(err error, o *outcome) response {
	if e, ok := errors.AsType[*existsError](err); ok {
		return &existsResponse{ConferenceID: string(e.room)}
	}
	if e, ok := errors.AsType[*redirectError](err); ok {
		*o = outcome{302, "moved"}
		return &movedResponse{URL: e.url}
	}
	return nil
}

// reply writes a response.
func (h *connHandler) reply(m message, body response, o outcome) error {
	if body == nil {
		body = new(envelope)
	}
	*body.head() = envelope{
		MessageType:   strings.TrimSuffix(m.kind, requestSuffix) + responseSuffix,
		Status:        o.status,
		Reason:        o.reason,
		TransactionID: m.id,
	}
	return h.write(body)
}

// send writes an indication or a server request.
func (h *connHandler) send(kind string, body response) error {
	body.head().MessageType = kind
	return h.write(body)
}

func (h *connHandler) write(v any) error {
	data, err := dialects.EncodeJSON(v)
	if err != nil {
		return err
	}
	return h.conn.Write(data)
}

// Event implements dialects.ConnHandler.
func (h *connHandler) Event(ctx context.Context, _ *dialects.Conn, x *bridge.Session, e bridge.Event) error {
	switch {
	case h.wait != nil && h.wait.session == x:
		return h.onWaitingEvent(ctx, e)
	case h.membership != nil && h.membership.session == x:
		return h.membership.handleEvent(ctx, e)
	}
	return nil // the event belongs to an earlier membership
}

// Lost implements dialects.ConnHandler.
func (h *connHandler) Lost(_ context.Context, _ *dialects.Conn, x *bridge.Session, err error) error {
	if h.wait != nil && h.wait.session == x {
		return h.refuseWaiting(outcomeOf(err))
	}
	if h.membership != nil && h.membership.session == x {
		return err
	}
	return nil
}

// Close implements dialects.ConnHandler.
func (h *connHandler) Close(context.Context, *dialects.Conn, error) {
	if h.membership != nil {
		h.membership.closePeers()
	}
}

// The rate limit for malformed frames.
const (
	minute      = time.Minute
	floodFrames = 100 // malformed frames per minute that close the connection (PROTOCOL.md 3)
)

// minuteCounter counts events in a window of one minute.
type minuteCounter struct {
	since time.Time
	n     int
}

// increment counts one event and returns the total for the current window.
func (c *minuteCounter) increment() int {
	now := time.Now()
	if now.Sub(c.since) > minute {
		*c = minuteCounter{since: now}
	}
	c.n++
	return c.n
}

// onMalformedFrame counts a malformed frame, and closes the connection after too many.
func (h *connHandler) onMalformedFrame(err error) error {
	h.conn.Log.Debug("ignoring a malformed frame", "err", err)
	h.conn.Refused()
	if h.malformed.increment() < floodFrames {
		return nil
	}
	return &dialects.Hangup{Code: websocket.ClosePolicyViolation, Reason: "too many malformed frames"}
}

// jsonString encodes a string as JSON.
func jsonString(s string) json.RawMessage {
	b, err := dialects.EncodeJSON(s)
	if err != nil {
		return json.RawMessage(`""`)
	}
	return b
}
