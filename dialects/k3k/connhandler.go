package k3k

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// connHandler handles one k3k signalling connection.
type connHandler struct {
	server   *server
	conn     *dialects.Conn
	baseLog  *slog.Logger // without the room and participant attributes
	claims   ticketClaims // from the ticket
	modern   bool         // the client uses newProtocol
	frontend frontend

	wantsRoomInfo bool // the client has requested room_info, and shows the state of recordings itself
	entersItself  bool // the client sends enter_room when its user is ready
	replaced      bool // another connection has taken over the participant
	dismissed     bool // the client has been removed, and the connection is about to close

	reconnects time.Time // Connected of the ticket; zero unless the client resumes

	joinedGroup bridge.GroupID // the last breakout room that a join_success has named; see shownGroup
	missedGroup bridge.GroupID // the assignment before a reconnection, until the client has received it
	switchBy    time.Time      // until when the client may reconnect because of the latest started; zero if it has got none

	wait       *waitingJoin // nil unless the client is in the waiting room
	membership *membership  // nil unless the client is in the room
}

// handler handles the payload of one action.
type handler func(*membership, context.Context, json.RawMessage) error

// decoded returns a handler that decodes the payload and calls f.
func decoded[T command](f func(*membership, context.Context, T) error) handler {
	return func(ms *membership, ctx context.Context, payload json.RawMessage) error {
		v, err := decodeCommand[T](payload)
		if err != nil {
			return err
		}
		return f(ms, ctx, v)
	}
}

// modules maps the namespaces that need a membership to their actions. Any other namespace counts as a disabled
// module (PROTOCOL.md 6).
var modules = map[string]map[string]handler{
	nsRecording:  recordingActions,
	nsMedia:      mediaActions,
	nsChat:       chatActions,
	nsModeration: moderationActions,
	nsTimer:      timerActions,
	nsPolls:      pollActions,
	nsBreakout:   breakoutActions,
	nsLiveKit:    liveKitActions,
}

// hasModule reports whether a namespace is enabled for the client.
func (ms *membership) hasModule(namespace string) bool {
	switch namespace {
	case nsMedia:
		return !ms.usesLiveKit()
	case nsLiveKit:
		return ms.usesLiveKit()
	case nsRecording: // consent is possible during any recording, also if this node has no recorder
		return ms.handler.server.env.Recorder != nil || ms.notices.IsRecording()
	}
	return true
}

// Open implements dialects.ConnHandler.
func (h *connHandler) Open(ctx context.Context, c *dialects.Conn) error {
	h.conn, h.baseLog = c, c.Log
	if h.claims.Admitted && h.claims.Last.Ended.IsZero() { // the ticket has no lastJoin
		h.claims.Last.Ended = time.Now()
	}
	h.reconnects = h.claims.Connected
	if h.reconnects.IsZero() {
		h.claims.Connected = time.Now()
	}
	h.watchLogin()
	renewal := h.storeResumption(ctx)
	c.After(renewal, h.renewResumption)
	return nil
}

// Frame implements dialects.ConnHandler (PROTOCOL.md 6).
func (h *connHandler) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	if h.dismissed {
		return nil
	}
	e, err := decode(f.Data)
	if err != nil {
		return h.reportError(nsControl, refuse(invalidJSON))
	}
	switch {
	case e.namespace == nsControl:
		return h.handleControl(ctx, e.payload)
	case e.namespace == nsEcho:
		return h.write(nsEcho, time.Now(), e.payload)
	case h.membership == nil:
		return nil
	}
	actions, on := modules[e.namespace]
	if !on || !h.membership.hasModule(e.namespace) {
		c.ReportUnsupported(e.requestName())
		return h.reportError(nsControl, refuse("invalid_namespace"))
	}
	do := actions[actionOf(e.payload)]
	if do == nil {
		c.ReportUnsupported(e.requestName())
		c.Refused()
		return nil
	}
	return h.reportError(e.namespace, do(h.membership, ctx, e.payload))
}

// reportError sends a command's error to the client. If it returns an error, the connection ends.
func (h *connHandler) reportError(namespace string, err error) error {
	if err == nil {
		return nil
	}
	if r, ok := errors.AsType[*refusal](err); ok {
		h.countRefusal(namespace, err)
		d := errorDoc{Error: r.code}
		if r.code == permissionError && namespace == nsLiveKit { // it shares the handlers of the media namespace
			d.Error = insufficient
		}
		if r.of != nil {
			d.Source, d.Sort = &r.of.who, r.of.sort
		}
		return h.sendRefusal(namespace, d, err)
	}
	if errors.Is(err, errBadPayload) {
		h.countRefusal(namespace, err)
		return nil
	}
	if _, ok := errors.AsType[*bridge.Error](err); !ok {
		return err
	}
	h.countRefusal(namespace, err)
	code := signalCode(namespace, err)
	if code == "" {
		return nil
	}
	return h.sendRefusal(namespace, errorDoc{Error: code}, err)
}

func (h *connHandler) countRefusal(namespace string, err error) {
	h.conn.Refused()
	h.conn.Log.Debug("command refused", "namespace", namespace, "err", err)
}

// send sends a message with the current time as its timestamp.
func (h *connHandler) send(namespace, message string, fields any) error {
	if namespace == nsMedia && h.frontend.mayHave(sinceLiveKit) {
		return nil // the page gets speakers and permissions from its media connection, and would throw an exception
	}
	payload, err := payloadOf(message, fields)
	if err != nil {
		return err
	}
	return h.write(namespace, time.Now(), payload)
}

func (h *connHandler) write(namespace string, at time.Time, payload json.RawMessage) error {
	return h.conn.Write(frameOf(namespace, at, payload))
}

// Event implements dialects.ConnHandler.
func (h *connHandler) Event(ctx context.Context, _ *dialects.Conn, x *bridge.Session, e bridge.Event) error {
	switch {
	case h.wait != nil && h.wait.session == x:
		return h.onWaitingEvent(ctx, e)
	case h.membership != nil && h.membership.session == x:
		return h.membership.onEvent(ctx, e)
	}
	return nil
}

// Lost implements dialects.ConnHandler.
func (h *connHandler) Lost(_ context.Context, _ *dialects.Conn, _ *bridge.Session, err error) error {
	if h.dismissed {
		return nil
	}
	return &dialects.Hangup{Code: wireErrorOf(err).close}
}

// Close implements dialects.ConnHandler.
func (h *connHandler) Close(ctx context.Context, _ *dialects.Conn, cause error) {
	if h.membership != nil {
		h.claims.Last.Ended = time.Now()
		h.membership.end()
		h.membership.holdForSwitch(ctx, cause)
	}
	closed, ok := errors.AsType[*websocket.CloseError](cause)
	h.claims.HungUp = ok && closed.Code != websocket.CloseAbnormalClosure
	if h.claims.HungUp && h.dismissed {
		h.claims.confirmDismissal() // the page has hung up before its pong
	}
	h.releaseResumption(ctx, cause)
}
