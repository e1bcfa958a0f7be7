package spreed

import (
	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// The error codes of the protocol (PROTOCOL.md 6).
const (
	codeUnknown          = "unknown"
	codeBadRequest       = "bad_request"
	codeNotInRoom        = "not_in_room"
	codeNoDefaultRoom    = "default_room_disabled"
	codeNeedsAccount     = "room_join_requires_account"
	codeNeedsCredentials = "authorization_required"
	codeBadCredentials   = "invalid_credentials"
	codeNoCredentials    = "authorization_not_required"
	codeBadSession       = "invalid_session_token"
	codeAuthenticated    = "already_authenticated"
	codeNoContacts       = "contacts_not_enabled"
	codeBadAttestation   = "bad_attestation"
	codeNoSession        = "no_such_session"
)

// codes maps the room model's error codes to the protocol's. Web clients prompt for a PIN at
// authorization_required and invalid_credentials. A locked room uses these, because the
// moderators' secret opens it.
func codes() map[bridge.Code]string {
	return map[bridge.Code]string{
		bridge.BadRequest:      codeBadRequest,
		bridge.Unauthenticated: codeNeedsCredentials,
		bridge.WrongSecret:     codeBadCredentials,
		bridge.Forbidden:       codeUnknown,
		bridge.NotFound:        codeNoSession,
		bridge.Exists:          codeBadRequest,
		bridge.RoomLocked:      codeNeedsCredentials,
		bridge.RoomFull:        codeUnknown,
		bridge.Banned:          codeBadCredentials,
		bridge.NotSupported:    codeBadRequest,
		bridge.TooMany:         codeUnknown,
		bridge.Lagged:          codeUnknown,
		bridge.Moved:           codeUnknown,
		bridge.Unavailable:     codeUnknown,
		bridge.Closed:          codeNotInRoom,
		bridge.Internal:        codeUnknown,
	}
}

// newError returns an Error document.
func newError(code, message string) wire.Error {
	return wire.Error{Type: wire.TypeError, Code: code, Message: message}
}

// toWireError converts a bridge error to an Error document.
func toWireError(err error) wire.Error {
	code, ok := codes()[bridge.CodeOf(err)]
	if !ok {
		code = codeUnknown
	}
	return newError(code, bridge.MessageOf(err))
}

// toHelloError converts a join error to an Error document. gave is true if the client sent credentials.
func toHelloError(err error, gave bool) wire.Error {
	e := toWireError(err)
	switch bridge.CodeOf(err) {
	case bridge.RoomLocked, bridge.TooMany: // TooMany comes from the login rate limit
		if gave && !bridge.IsOverBudget(err) {
			e.Code = codeBadCredentials // makes the client prompt again
		}
	case bridge.NotFound:
		e.Code = codeUnknown // room creation is disabled; the protocol has no code for that
	}
	return e
}
