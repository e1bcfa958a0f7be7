package api

import (
	"errors"
	"net/http"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
)

// statuses maps error codes to the HTTP status of a refused connection (PROTOCOL.md 2.1). At 401 and 403, clients
// give up and show the text. At a 404 whose text lacks noRoom, they fall back to v0.
var statuses = map[bridge.Code]int{
	bridge.BadRequest:      http.StatusBadRequest,
	bridge.Unauthenticated: http.StatusUnauthorized,
	bridge.WrongSecret:     http.StatusUnauthorized,
	bridge.Forbidden:       http.StatusUnauthorized,
	bridge.NotFound:        http.StatusNotFound,
	bridge.Exists:          http.StatusConflict,
	bridge.RoomLocked:      http.StatusForbidden,
	bridge.RoomFull:        http.StatusForbidden,
	bridge.Banned:          http.StatusForbidden,
	bridge.NotSupported:    http.StatusNotImplemented,
	bridge.TooMany:         http.StatusTooManyRequests,
	bridge.Lagged:          http.StatusServiceUnavailable,
	bridge.Moved:           http.StatusServiceUnavailable,
	bridge.Unavailable:     http.StatusServiceUnavailable,
	bridge.Closed:          http.StatusNotFound,
	bridge.Internal:        http.StatusInternalServerError,
}

// noRoom is the text that clients look for in a 404 response. It must not change.
const noRoom = "requested room does not exist"

// WriteRefusal writes the HTTP response for a refused connection.
func WriteRefusal(w http.ResponseWriter, err error) {
	status, ok := statuses[bridge.CodeOf(err)]
	if !ok {
		status = http.StatusInternalServerError
	}
	text := bridge.MessageOf(err)
	if status == http.StatusNotFound {
		text = noRoom
	}
	http.Error(w, text, status)
}

// ReasonOf maps an error to the reason of a RequestResponse.
func ReasonOf(err error) livekit.RequestResponse_Reason {
	switch bridge.CodeOf(err) {
	case 0:
		return livekit.RequestResponse_OK
	case bridge.NotFound:
		return livekit.RequestResponse_NOT_FOUND
	case bridge.Forbidden:
		return livekit.RequestResponse_NOT_ALLOWED
	case bridge.NotSupported:
		return livekit.RequestResponse_UNSUPPORTED_TYPE
	case bridge.BadRequest, bridge.TooMany:
		return livekit.RequestResponse_LIMIT_EXCEEDED
	}
	return livekit.RequestResponse_UNCLASSIFIED_ERROR
}

// twirpCodes maps error codes to those of RoomService.
var twirpCodes = map[bridge.Code]twirp.ErrorCode{
	bridge.BadRequest:      twirp.InvalidArgument,
	bridge.Unauthenticated: twirp.Unauthenticated,
	bridge.WrongSecret:     twirp.Unauthenticated,
	bridge.Forbidden:       twirp.PermissionDenied,
	bridge.Banned:          twirp.PermissionDenied,
	bridge.RoomLocked:      twirp.PermissionDenied,
	bridge.NotFound:        twirp.NotFound,
	bridge.Exists:          twirp.AlreadyExists,
	bridge.NotSupported:    twirp.Unimplemented,
	bridge.TooMany:         twirp.ResourceExhausted,
	bridge.RoomFull:        twirp.ResourceExhausted,
	bridge.Moved:           twirp.Unavailable,
	bridge.Unavailable:     twirp.Unavailable,
	bridge.Closed:          twirp.NotFound,
}

// TwirpError converts an error to a RoomService error. It returns nil for nil.
func TwirpError(err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[twirp.Error](err); ok {
		return e
	}
	code, ok := twirpCodes[bridge.CodeOf(err)]
	if !ok {
		code = twirp.Internal
	}
	return twirp.NewError(code, bridge.MessageOf(err))
}

// ErrUnimplemented returns the error for a method or field of the Egress or Ingress service that this server lacks.
func ErrUnimplemented(name string) error {
	return twirp.Unimplemented.Errorf("%s is not supported by this server", name).WithMeta("argument", name)
}
