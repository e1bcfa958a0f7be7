package nkmedia

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"

	"dragoman/dialects"
)

// errLater is returned by a command that responds asynchronously.
var errLater = errors.New("the response is deferred")

// request is a command in progress. It comes from this client, or from another client about a session of this
// connection.
type request struct {
	handler              *connHandler
	tid                  json.RawMessage
	class, subclass, cmd string
	named                string // the command's name before aliases are resolved
	room                 bool   // the client uses "room" instead of "conf"
	values               values

	from  func(ctx context.Context, data any, f *fault) error // responds to another connection; nil for this client's requests
	by    requester                                           // the sender of a request from another connection
	then  []func(context.Context) error
	done  bool
	timer func() // cancels the next ack; may be nil
}

func (q *request) path() string { return q.class + "/" + q.subclass + "/" + q.cmd }

// after queues f to run after a successful response.
func (q *request) after(f func(context.Context) error) { q.then = append(q.then, f) }

// respond sends the response once and, on success, runs the functions queued by after.
func (q *request) respond(ctx context.Context, data any, err error) error {
	if q.done {
		return nil
	}
	q.done = true
	if q.timer != nil {
		q.timer()
	}
	f, told := faultOf(err)
	if err != nil && !told {
		return err
	}
	switch {
	case q.from != nil:
		err = q.from(ctx, data, f)
	case f != nil:
		if f.isUnsupported() {
			q.handler.conn.ReportUnsupported(q.reportedName(f))
		}
		err = q.handler.write(response{"error", f, q.tid})
	default:
		err = q.handler.write(response{"ok", data, q.tid})
	}
	if err != nil || f != nil {
		return err
	}
	for _, next := range q.then {
		if err := q.handler.ignoreRefusal(next(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// run runs a command and sends its response, unless the command returns errLater.
func (q *request) run(ctx context.Context, f commandFunc) error {
	data, err := f(q.handler, ctx, q)
	if errors.Is(err, errLater) {
		q.scheduleAck()
		return nil
	}
	return q.respond(ctx, data, err)
}

// scheduleAck acknowledges a request if its response takes long (PROTOCOL.md 3.3). A forwarded request is
// acknowledged by the connection that it came from.
func (q *request) scheduleAck() {
	if q.done || q.from != nil || q.timer != nil {
		return
	}
	wait := ackAfter
	var arm func()
	arm = func() {
		q.timer = q.handler.conn.After(wait, func(context.Context) error {
			wait = ackAgain
			arm()
			return q.handler.write(ack{q.tid})
		})
	}
	arm()
}

// addConfID adds conf_id to data, and also room_id if the client uses that name (PROTOCOL.md 14).
func (q *request) addConfID(id string, data object) object {
	data["conf_id"] = id
	if q.room {
		data["room_id"] = id
	}
	return data
}

// deliver sends an event to the client, once for each matching subscription.
func (h *connHandler) deliver(t topic, body any) error { return h.deliverAndAwait(t, body, nil) }

// deliverAndAwait is deliver with a handler for each response, which may be nil.
func (h *connHandler) deliverAndAwait(t topic, body any, onResponse responseFunc) error {
	raw, err := rawOf(body)
	if err != nil {
		return err
	}
	for _, d := range h.subs.deliveries(t, raw) {
		if err := h.sendRequest("event", d, onResponse); err != nil {
			return err
		}
	}
	return nil
}

// rawOf encodes an event body. It returns nil for a zero body.
func rawOf(body any) (json.RawMessage, error) {
	if raw, ok := body.(json.RawMessage); ok {
		return raw, nil
	}
	if body == nil || reflect.ValueOf(body).IsZero() {
		return nil, nil
	}
	return dialects.EncodeJSON(body)
}

// ping sends a ping request and schedules the next (PROTOCOL.md 5.7).
func (h *connHandler) ping(context.Context) error {
	every := h.server.cfg.Ping
	h.conn.After(every, h.ping)
	return h.sendRequest("ping", object{"time": int(every.Seconds())}, nil)
}
