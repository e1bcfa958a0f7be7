package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"dragoman/bridge"
)

// handler writes a response, or returns the error to send instead.
type handler func(w http.ResponseWriter, r *http.Request) error

// guard authenticates a request, writes the handler's error, and logs every request other than GET.
func (d *Dialect) guard(h handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		key, err := d.authorizeKey(r, r.Method != http.MethodGet)
		if err == nil && r.Method == http.MethodGet {
			// A stream ends with its key. A change is completed, because it may be the reload that removes the key.
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			defer key.afterRemoval(cancel)()
			r = r.WithContext(ctx)
		}
		if err == nil {
			err = d.resolveRooms(r)
		}
		if err == nil {
			err = h(w, r)
		}
		if err != nil {
			writeError(w, err)
		} else {
			d.noteIntervention(r)
		}
		if r.Method != http.MethodGet {
			d.log.Info("admin", "who", key.Name, "method", r.Method, "path", loggedPath(r, err), "code", int(bridge.CodeOf(err)))
		}
	})
}

// loggedPath returns a request's path for the log. It omits the ID of a failed request, which may be a key that was
// given in place of its ID, and a room that may be a link.
func loggedPath(r *http.Request, err error) string {
	room := r.PathValue("room")
	_, code := parseAddress(room)
	mayHoldSecret := !code.IsZero() || strings.ContainsAny(room, "?#") || strings.Contains(room, "/invite/")
	if err != nil && mayHoldSecret {
		return strings.TrimPrefix(r.Pattern, r.Method+" ")
	}
	if id := r.PathValue("id"); id != "" && err != nil {
		return strings.ReplaceAll(r.URL.Path, "/"+id, "/{id}")
	}
	return r.URL.Path
}

// authorize returns the name of the request's key, or the reason for refusing it. If full is set, read-only keys
// are refused.
func (d *Dialect) authorize(r *http.Request, full bool) (who string, err error) {
	key, err := d.authorizeKey(r, full)
	return key.Name, err
}

func (d *Dialect) authorizeKey(r *http.Request, full bool) (activeKey, error) {
	if r.Method != http.MethodGet && !isJSON(r) {
		// CSRF protection: another origin can send forms and plain text without a CORS preflight, but not JSON.
		return activeKey{}, bridge.Errorf(bridge.BadRequest, "Content-Type must be application/json")
	}
	key, err := d.findKey(r)
	if err == nil && key.ReadOnly && full {
		err = bridge.Errorf(bridge.Forbidden, "this key is read-only")
	}
	return key, err
}

func isJSON(r *http.Request) bool {
	if r.ContentLength == 0 && r.Method == http.MethodDelete {
		return true // an HTML form cannot send DELETE
	}
	t, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return err == nil && t == "application/json"
}

func isLocalHost(host string) bool {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	a, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return host == "localhost" || err == nil && a.IsLoopback()
}

// statuses maps error codes to HTTP status codes.
var statuses = map[bridge.Code]int{
	bridge.BadRequest:      http.StatusBadRequest,
	bridge.Unauthenticated: http.StatusUnauthorized,
	bridge.WrongSecret:     http.StatusForbidden,
	bridge.Forbidden:       http.StatusForbidden,
	bridge.NotFound:        http.StatusNotFound,
	bridge.Exists:          http.StatusConflict,
	bridge.RoomLocked:      http.StatusConflict,
	bridge.RoomFull:        http.StatusConflict,
	bridge.Banned:          http.StatusForbidden,
	bridge.NotSupported:    http.StatusNotImplemented,
	bridge.TooMany:         http.StatusTooManyRequests,
	bridge.Lagged:          http.StatusServiceUnavailable,
	bridge.Moved:           http.StatusMisdirectedRequest,
	bridge.Unavailable:     http.StatusServiceUnavailable,
	bridge.Closed:          http.StatusGone,
	bridge.Internal:        http.StatusInternalServerError,
}

type failure struct {
	Error struct {
		Code    string `json:"code"`
		Message string `json:"message"`
	} `json:"error"`
}

func writeError(w http.ResponseWriter, err error) {
	code := bridge.CodeOf(err)
	if code == bridge.Unauthenticated {
		w.Header().Set("WWW-Authenticate", `Bearer realm="dragoman"`)
	}
	var f failure
	f.Error.Code, f.Error.Message = code.String(), bridge.MessageOf(err)
	writeJSON(w, statuses[code], f)
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.WriteHeader(status)
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	_ = enc.Encode(v) // fails only if the client has gone
}

// maxBody is the maximum size of a request body, in bytes.
const maxBody = 64 << 10

// readJSON decodes a request body. Unknown fields and trailing data are errors.
func readJSON(w http.ResponseWriter, r *http.Request, to any) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return bridge.Errorf(bridge.BadRequest, "the request body is larger than %d KiB", maxBody>>10)
	} else if err != nil {
		return &bridge.Error{Code: bridge.BadRequest, Msg: "cannot read the request body", Err: err}
	}
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.DisallowUnknownFields()
	if err := dec.Decode(to); err != nil {
		return &bridge.Error{Code: bridge.BadRequest, Msg: describeJSONError(err), Err: err}
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return bridge.Errorf(bridge.BadRequest, "unexpected data after the end of the JSON document")
	}
	return nil
}

func describeJSONError(err error) string {
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return "the value of " + strings.ReplaceAll(e.Field, "Settings.", "") + " cannot be a " + e.Value // Field names embedded structs
	}
	if e, ok := errors.AsType[*bridge.Error](err); ok {
		return e.Msg
	}
	if after, ok := strings.CutPrefix(err.Error(), "json: unknown field "); ok {
		return "unknown field " + after
	}
	return "the request body is not a JSON document of the expected form"
}
