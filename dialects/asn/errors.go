package asn

import (
	"errors"
	"fmt"

	"dragoman/bridge"
	"dragoman/bridge/schedule"
	"dragoman/dialects/asn/rose"
)

// errorNumbers maps each bridge error code to the protocol's error number (PROTOCOL.md 5.1).
var errorNumbers = map[bridge.Code]rose.ConferenceError{
	bridge.BadRequest:      rose.InvalidArgument,
	bridge.Unauthenticated: rose.TokenInvalid,
	bridge.WrongSecret:     rose.TokenInvalid,
	bridge.Forbidden:       rose.Forbidden,
	bridge.NotFound:        rose.ConferenceNotFound,
	bridge.Exists:          rose.Conflict,
	bridge.RoomLocked:      rose.Forbidden,
	bridge.RoomFull:        rose.TooMany,
	bridge.Banned:          rose.Forbidden,
	bridge.NotSupported:    rose.Conflict,
	bridge.TooMany:         rose.TooMany,
	bridge.Lagged:          rose.Unavailable,
	bridge.Moved:           rose.Unavailable,
	bridge.Unavailable:     rose.Unavailable,
	bridge.Closed:          rose.TokenInvalid, // the party is no longer in the room
	bridge.Internal:        rose.InternalError,
}

// failure is an error with a protocol error number.
type failure struct {
	number rose.ConferenceError
	text   string // sent to the client
	err    error  // only logged
}

// Error implements error.
func (f *failure) Error() string {
	if f.err != nil {
		return fmt.Sprintf("%d %s: %v", f.number, f.text, f.err)
	}
	return fmt.Sprintf("%d %s", f.number, f.text)
}

// Unwrap returns the cause.
func (f *failure) Unwrap() error { return f.err }

func fail(n rose.ConferenceError, format string, args ...any) error {
	return &failure{number: n, text: fmt.Sprintf(format, args...)}
}

// failureOf converts any error to a failure.
func failureOf(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if u, ok := errors.AsType[*rose.Unfit](err); ok {
		n := rose.InvalidArgument
		if u.Large {
			n = rose.TooLarge
		}
		return &failure{n, u.Error(), nil}
	}
	n, ok := errorNumbers[bridge.CodeOf(err)]
	if !ok {
		n = rose.InternalError
	}
	if errors.Is(err, schedule.ErrCancelled) {
		n = rose.ConferenceEnded
	}
	return &failure{n, bridge.MessageOf(err), err}
}

// onWire returns the error as it is sent to the client.
func (f *failure) onWire() *rose.RequestError {
	return &rose.RequestError{ErrorDetail: int64(f.number), ErrorString: f.text}
}
