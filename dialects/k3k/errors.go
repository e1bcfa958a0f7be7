package k3k

import (
	"net/http"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// wireError is the wire representation of a bridge error code.
type wireError struct {
	status int    // HTTP status (PROTOCOL.md 4.1)
	code   string // error code in the HTTP response body
	// signal is the error code in the namespace of the failed command (PROTOCOL.md 7.3, 8.5, 9). If it is empty,
	// signalCode decides. The media namespace uses permission_denied instead.
	signal string
	close  int // WebSocket close code if the error ends the membership (PROTOCOL.md 5.5)
}

// Error codes that are used in more than one place.
const (
	insufficient    = "insufficient_permissions"
	invalidJSON     = "invalid_json"
	permissionError = "permission_denied"
)

// wireErrors maps each bridge error code to its wire representation.
var wireErrors = map[bridge.Code]wireError{
	bridge.BadRequest:      {http.StatusBadRequest, "bad_request", "", websocket.CloseInternalServerErr},
	bridge.Unauthenticated: {http.StatusUnauthorized, "unauthorized", insufficient, websocket.CloseNormalClosure},
	bridge.WrongSecret:     {http.StatusUnauthorized, "wrong_room_password", insufficient, websocket.CloseNormalClosure},
	bridge.Forbidden:       {http.StatusForbidden, "forbidden", insufficient, websocket.CloseNormalClosure},
	bridge.NotFound:        {http.StatusNotFound, "not_found", "", websocket.CloseNormalClosure},
	bridge.Exists:          {http.StatusConflict, "conflict", "", websocket.CloseInternalServerErr},
	bridge.RoomLocked:      {http.StatusForbidden, "forbidden", insufficient, websocket.CloseNormalClosure},
	bridge.RoomFull:        {http.StatusConflict, "conflict", "", websocket.CloseTryAgainLater},
	bridge.Banned:          {http.StatusForbidden, "banned_from_room", insufficient, websocket.CloseNormalClosure},
	bridge.NotSupported:    {http.StatusBadRequest, "bad_request", "", websocket.CloseInternalServerErr},
	bridge.TooMany:         {http.StatusTooManyRequests, "too_many_requests", "", websocket.CloseTryAgainLater},
	bridge.Lagged:          {http.StatusServiceUnavailable, "service_unavailable", "", websocket.CloseTryAgainLater},
	bridge.Moved:           {http.StatusServiceUnavailable, "service_unavailable", "", websocket.CloseServiceRestart},
	bridge.Unavailable:     {http.StatusServiceUnavailable, "service_unavailable", "", websocket.CloseTryAgainLater},
	bridge.Closed:          {http.StatusNotFound, "not_found", "", websocket.CloseNormalClosure},
	bridge.Internal:        {http.StatusInternalServerError, "internal_server_error", "", websocket.CloseInternalServerErr},
}

// wireErrorOf returns the wire representation of err. An error without a known code counts as Internal.
func wireErrorOf(err error) wireError {
	if o, ok := wireErrors[bridge.CodeOf(err)]; ok {
		return o
	}
	return wireErrors[bridge.Internal]
}

// signalCode returns the code that reports a failed command in a namespace. A failure for which the signalling
// protocol has no code gets the REST code. The result is empty if room events already inform the client.
func signalCode(namespace string, err error) string {
	switch o := wireErrorOf(err); {
	case o.signal != "" && namespace == nsMedia:
		return permissionError
	case o.signal != "":
		return o.signal
	case dialects.IsServerFailure(err):
		return o.code
	}
	return ""
}

// refusal is a signalling error with a code that a namespace defines.
type refusal struct {
	code string
	// of is the media session that the error refers to, or nil.
	of *sessionKey
}

// Error implements error.
func (r *refusal) Error() string { return "refused: " + r.code }

func refuse(code string) error { return &refusal{code: code} }

// errorDoc is the payload of an error message.
type errorDoc struct {
	Error  string                `json:"error"`
	Source *bridge.ParticipantID `json:"source,omitempty"`
	Sort   sessionType           `json:"media_session_type,omitempty"`
}
