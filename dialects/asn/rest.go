package asn

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// httpCall is a call over HTTP.
type httpCall struct {
	encoding  rose.Encoding
	enveloped bool          // the body was a full ROSE message, so the response is one too
	response  *rose.Message // nil for an event
}

// executeHTTP reads a call and executes it. It returns false if it has already responded with an HTTP error.
func (srv *server) executeHTTP(w http.ResponseWriter, r *http.Request, a account) (x httpCall, ok bool) {
	if r.Method != http.MethodPost && r.Method != http.MethodGet {
		w.Header().Set("Allow", "GET, POST, OPTIONS")
		w.WriteHeader(http.StatusMethodNotAllowed)
		return x, false
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxMessage))
	if err != nil {
		status := http.StatusBadRequest
		if _, large := errors.AsType[*http.MaxBytesError](err); large {
			status = http.StatusRequestEntityTooLarge
		}
		w.WriteHeader(status)
		return x, false
	}
	body = bytes.TrimSpace(body)
	x.encoding, _ = rose.Detect(body)
	if len(body) > 0 && body[0] == 0x30 { // a bare argument in BER
		x.encoding = rose.BER
	}
	if x.response = srv.refuseOversized(x.encoding, body); x.response != nil {
		return x, true
	}
	c := &caller{server: srv, account: a, request: r}
	if len(body) > 0 && x.encoding.Enveloped(body) {
		x.enveloped = true
		x.response = c.executeMessage(r.Context(), x.encoding, body)
	} else {
		x.response = c.executeBare(r.Context(), x.encoding, r, body)
	}
	return x, true
}

// executeMessage executes the invoke in a full ROSE message.
func (c *caller) executeMessage(ctx context.Context, e rose.Encoding, body []byte) *rose.Message {
	m, err := e.Decode(body)
	if m == nil || m.Invoke == nil {
		return rose.Refuse(0, rose.UnexpectedChildOperation, rose.ErrUnread.Error())
	}
	in := parseInvoke(m.Invoke, err)
	c.server.env.ReportUnsupported(c.request, in.unknown)
	if auth := m.Invoke.Authentication; auth != nil && in.problem == nil {
		a, err := c.server.authenticateInvoke(ctx, c.request, auth)
		if err != nil {
			in.problem = rose.Refuse(m.Invoke.InvokeID, rose.AuthenticationFailed, bridge.MessageOf(err))
		}
		c.account = a
	}
	return c.executeInvoke(ctx, m.Invoke.InvokeID, in)
}

// executeBare executes the operation that the URL path names. The body is the bare argument.
func (c *caller) executeBare(ctx context.Context, e rose.Encoding, r *http.Request, body []byte) *rose.Message {
	op, ok := rose.Lookup(0, r.PathValue("operation"))
	if r.PathValue("operation") == keepAliveName {
		return nil
	}
	if !ok {
		c.server.env.ReportUnsupported(r, dialects.MaskSegment(r.PathValue("operation")))
		return rose.Refuse(0, rose.UnrecognisedOperation, "there is no such operation")
	}
	in := invoke{op: op, argument: op.Argument(), event: op.Event()}
	switch {
	case len(body) > 0:
		in.rejectOnError(0, e.Unmarshal(body, in.argument))
	case r.Method == http.MethodGet:
		in.rejectOnError(0, rose.FromQuery(r.URL.Query(), in.argument))
	default:
		in.rejectOnError(0, rose.JSON.Unmarshal([]byte("{}"), in.argument))
	}
	return c.executeInvoke(ctx, 0, in)
}

// executeInvoke executes an invoke and returns the response, or nil for an event.
func (c *caller) executeInvoke(ctx context.Context, id int64, in invoke) *rose.Message {
	switch {
	case in.event && (in.problem != nil || in.ignored):
		return nil
	case in.problem != nil:
		return in.problem
	}
	out, err := c.perform(ctx, in.op, in.argument)
	if err == nil && out.finish != nil {
		out.finish(ctx)
	}
	switch {
	case in.event:
		return nil
	case err != nil:
		if n := c.server.env.Counts; n != nil {
			n.Refused.Add(1)
		}
		c.server.env.Log.Debug("operation refused", "operation", in.op.Name, "err", err)
		return rose.Fail(id, failureOf(err).onWire())
	}
	return rose.Answer(id, out.value)
}

// serveREST handles /rest/<operation> (PROTOCOL.md 4.3).
func (srv *server) serveREST(w http.ResponseWriter, r *http.Request) {
	a, err := srv.authenticateHeader(r)
	if err != nil {
		srv.unauthorized(w)
		return
	}
	c, ok := srv.executeHTTP(w, r, a)
	switch m := c.response; {
	case !ok:
	case m == nil:
		w.WriteHeader(http.StatusNoContent)
	case c.enveloped:
		c.write(w, statusOf(m), m)
	case m.Result != nil:
		c.write(w, http.StatusOK, m.Result.Result.Result.Value)
	case m.Error != nil:
		c.write(w, statusOf(m), m.Error.Error.Value)
	default:
		c.write(w, statusOf(m), m.Reject)
	}
}

// statusOf returns the HTTP status of a response.
func statusOf(m *rose.Message) int {
	switch {
	case m.Result != nil:
		return http.StatusOK
	case m.Error != nil && m.Error.ErrorValue >= 201 && m.Error.ErrorValue <= 599:
		return int(m.Error.ErrorValue)
	}
	return http.StatusInternalServerError
}

// write writes a full ROSE message or a bare value.
func (c httpCall) write(w http.ResponseWriter, status int, v rose.Value) {
	kind, data := "application/json", []byte(nil)
	if c.encoding == rose.BER {
		kind = "application/octet-stream"
	}
	if m, ok := v.(*rose.Message); ok {
		data = c.encoding.Encode(m)
	} else {
		data = c.encoding.Marshal(v)
	}
	w.Header().Set("Content-Type", kind)
	w.Header().Set("Content-Length", strconv.Itoa(len(data)))
	w.WriteHeader(status)
	w.Write(data)
}
