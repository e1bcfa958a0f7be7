package k3k

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// connHandler handles one k3k signalling connection.
type connHandler struct {
	d      *server
	c      *dialects.Conn
	log    *slog.Logger // without the room and participant attributes
	claims ticketClaims // from the ticket
	modern bool         // the client uses newProtocol

	wantsRoomInfo bool // the client has requested room_info, and shows the state of recordings itself

	wait       *waitingJoin // nil unless the client is in the waiting room
	membership *membership  // nil unless the client is in the room
}

// handler handles the payload of one action.
type handler func(*membership, context.Context, json.RawMessage) error

// decoded returns a handler that decodes the payload and calls f.
func decoded[T command](f func(*membership, context.Context, T) error) handler {
	return func(t *membership, ctx context.Context, payload json.RawMessage) error {
		v, err := decodeCommand[T](payload)
		if err != nil {
			return err
		}
		return f(t, ctx, v)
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
}

// Open implements dialects.ConnHandler.
func (s *connHandler) Open(ctx context.Context, c *dialects.Conn) error {
	s.c, s.log = c, c.Log
	s.watchLogin()
	return s.storeResumption(ctx)
}

// Frame implements dialects.ConnHandler (PROTOCOL.md 6).
func (s *connHandler) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	e, err := decode(f.Data)
	if err != nil {
		return s.reportError(nsControl, refuse(invalidJSON))
	}
	switch {
	case e.namespace == nsControl:
		return s.handleControl(ctx, e.payload)
	case e.namespace == nsEcho:
		return s.write(nsEcho, time.Now(), e.payload)
	case s.membership == nil:
		return nil
	}
	actions, on := modules[e.namespace]
	if !on || !s.membership.hasModule(e.namespace) {
		return s.reportError(nsControl, refuse("invalid_namespace"))
	}
	do := actions[actionOf(e.payload)]
	if do == nil {
		c.Refused()
		return nil
	}
	return s.reportError(e.namespace, do(s.membership, ctx, e.payload))
}

// reportError sends a command's error to the client. If it returns an error, the connection ends.
func (s *connHandler) reportError(namespace string, err error) error {
	if err == nil {
		return nil
	}
	if r, ok := errors.AsType[*refusal](err); ok {
		s.countRefusal(namespace, err)
		d := errorDoc{Error: r.code}
		if r.of != nil {
			d.Source, d.Sort = &r.of.who, r.of.sort
		}
		return s.send(namespace, "error", d)
	}
	if errors.Is(err, errBadPayload) {
		s.countRefusal(namespace, err)
		return nil
	}
	if _, ok := errors.AsType[*bridge.Error](err); !ok {
		return err
	}
	s.countRefusal(namespace, err)
	code := signalCode(namespace, err)
	if code == "" {
		return nil
	}
	return s.send(namespace, "error", errorDoc{Error: code})
}

func (s *connHandler) countRefusal(namespace string, err error) {
	s.c.Refused()
	s.c.Log.Debug("command refused", "namespace", namespace, "err", err)
}

// send sends a message with the current time as its timestamp.
func (s *connHandler) send(namespace, message string, fields any) error {
	return s.sendAt(time.Now(), namespace, message, fields)
}

func (s *connHandler) sendAt(at time.Time, namespace, message string, fields any) error {
	payload, err := payloadOf(message, fields)
	if err != nil {
		return err
	}
	return s.write(namespace, at, payload)
}

func (s *connHandler) write(namespace string, at time.Time, payload json.RawMessage) error {
	return s.c.Write(frameOf(namespace, at, payload))
}

// Event implements dialects.ConnHandler.
func (s *connHandler) Event(ctx context.Context, _ *dialects.Conn, x *bridge.Session, e bridge.Event) error {
	switch {
	case s.wait != nil && s.wait.session == x:
		return s.onWaitingEvent(ctx, e)
	case s.membership != nil && s.membership.session == x:
		return s.membership.onEvent(ctx, e)
	}
	return nil
}

// Lost implements dialects.ConnHandler.
func (s *connHandler) Lost(_ context.Context, _ *dialects.Conn, _ *bridge.Session, err error) error {
	return &dialects.Hangup{Code: wireErrorOf(err).close}
}

// Close implements dialects.ConnHandler.
func (s *connHandler) Close(ctx context.Context, _ *dialects.Conn, cause error) {
	if s.membership != nil {
		s.membership.end()
		s.membership.holdForSwitch(ctx, cause)
	}
	s.releaseResumption(ctx)
}
