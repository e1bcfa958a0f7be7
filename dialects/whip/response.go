package whip

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"strconv"

	"dragoman/bridge"
)

// response is an HTTP response. Nodes exchange its JSON form.
type response struct {
	Status int    `json:"status"`
	Type   string `json:"type,omitempty"`
	ETag   string `json:"etag,omitempty"`
	Body   string `json:"body,omitempty"`
}

func textResponse(status int, text string) response {
	return response{Status: status, Type: "text/plain; charset=utf-8", Body: text + "\n"}
}

// retrySeconds is the value of Retry-After.
const retrySeconds = "5"

func (res response) write(w http.ResponseWriter) {
	h := w.Header()
	switch res.Status {
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", "Bearer")
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		h.Set("Retry-After", retrySeconds)
	}
	if res.ETag != "" {
		h.Set("ETag", res.ETag)
	}
	if res.Body != "" {
		h.Set("Content-Type", res.Type)
		h.Set("Content-Length", strconv.Itoa(len(res.Body)))
		h.Set("X-Content-Type-Options", "nosniff")
	}
	w.WriteHeader(res.Status)
	_, _ = io.WriteString(w, res.Body) // the client may have disconnected
}

// statusError is an error whose status no bridge.Code has.
type statusError struct {
	status int
	text   string
}

// Error implements error.
func (e statusError) Error() string { return e.text }

var statuses = map[bridge.Code]int{
	bridge.BadRequest:      http.StatusBadRequest,
	bridge.Unauthenticated: http.StatusUnauthorized,
	bridge.WrongSecret:     http.StatusUnauthorized,
	bridge.Forbidden:       http.StatusForbidden,
	bridge.NotFound:        http.StatusNotFound,
	bridge.Exists:          http.StatusConflict,
	bridge.RoomLocked:      http.StatusForbidden,
	bridge.RoomFull:        http.StatusForbidden,
	bridge.Banned:          http.StatusForbidden,
	bridge.NotSupported:    http.StatusUnprocessableEntity,
	bridge.TooMany:         http.StatusTooManyRequests,
	bridge.Lagged:          http.StatusServiceUnavailable,
	bridge.Moved:           http.StatusServiceUnavailable,
	bridge.Unavailable:     http.StatusServiceUnavailable,
	bridge.Closed:          http.StatusNotFound,
}

func errorResponse(err error) response {
	if e, ok := errors.AsType[statusError](err); ok {
		return textResponse(e.status, e.text)
	}
	return textResponse(cmp.Or(statuses[bridge.CodeOf(err)], http.StatusInternalServerError), bridge.MessageOf(err))
}

func errNoSession() error {
	return bridge.Errorf(bridge.NotFound, "the session does not exist or has ended")
}
