package bridge

import (
	"errors"
	"fmt"
	"slices"
)

// Code classifies an error independently of any dialect. Each dialect has one table that maps codes to its own
// errors.
type Code uint8

// The codes. The error table of each dialect has a row for each.
const (
	BadRequest      Code = iota + 1 // malformed, or out of order
	Unauthenticated                 // credentials are missing or invalid
	WrongSecret                     // the password or PIN is incorrect
	Forbidden                       // a permission is missing
	NotFound                        // no such room, participant, publication
	Exists                          // the name is taken
	RoomLocked                      // a moderator has locked the room
	RoomFull                        // the room has its maximum of participants
	Banned                          // the client is banned from the room
	NotSupported                    // not available in this room or dialect
	TooMany                         // a rate limit or a count limit is exceeded
	Lagged                          // the client reads events too slowly
	Moved                           // the room is on another node
	Unavailable                     // the node is draining or unreachable
	Closed                          // the room has ended
	Internal                        // a server error
)

var codeNames = [...]string{
	BadRequest: "bad request", Unauthenticated: "unauthenticated", WrongSecret: "wrong secret",
	Forbidden: "forbidden", NotFound: "not found", Exists: "exists", RoomLocked: "room locked",
	RoomFull: "room full", Banned: "banned", NotSupported: "not supported", TooMany: "too many",
	Lagged: "lagged", Moved: "moved", Unavailable: "unavailable", Closed: "closed", Internal: "internal",
}

// String returns the code's name, for logs.
func (c Code) String() string {
	if int(c) < len(codeNames) && codeNames[c] != "" {
		return codeNames[c]
	}
	return fmt.Sprintf("code %d", uint8(c))
}

// Codes returns every code. The error tables of dialects are tested against it.
func Codes() []Code {
	all := make([]Code, 0, len(codeNames))
	for c := BadRequest; c <= Internal; c++ {
		all = append(all, c)
	}
	return all
}

// Error is an error with a code.
type Error struct {
	Code Code
	Msg  string // safe to show to users
	Node NodeID // the room's node, for Moved
	Err  error  // for the log only

	Reason *Notice // the meaning of Msg, for translation; may be nil
}

// Error returns the code, the message and the cause. It is for logs; clients are
// shown Msg.
func (e *Error) Error() string {
	s := e.Code.String()
	if e.Msg != "" {
		s += ": " + e.Msg
	}
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	return s
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Errorf returns an error with a code and a message that may be shown to users.
func Errorf(c Code, format string, args ...any) *Error {
	return &Error{Code: c, Msg: fmt.Sprintf(format, args...)}
}

// WithReason returns a copy of the error that users can read in their language. args are those of NewNotice.
func (e *Error) WithReason(kind NoticeKind, args ...any) *Error {
	translatable := *e
	translatable.Reason = new(NewNotice(kind, args...))
	return &translatable
}

// CodeOf returns the code of err, Internal for an error without one, and 0 for
// nil.
func CodeOf(err error) Code {
	if err == nil {
		return 0
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return Internal
}

// IgnoreCode returns nil if err has one of the codes, and err otherwise.
func IgnoreCode(err error, codes ...Code) error {
	if slices.Contains(codes, CodeOf(err)) {
		return nil
	}
	return err
}

// IgnoreGone returns nil if err means that the room or the participant is gone, and err otherwise.
func IgnoreGone(err error) error { return IgnoreCode(err, NotFound, Closed) }

// MessageOf returns the part of err that may be shown to users.
func MessageOf(err error) string {
	if e, ok := errors.AsType[*Error](err); ok && e.Msg != "" {
		return e.Msg
	}
	if err == nil {
		return ""
	}
	return CodeOf(err).String()
}

// ReasonOf returns MessageOf as part of a notice. It is English in every language unless the error has a Reason.
func ReasonOf(err error) (n Notice) {
	if e, ok := errors.AsType[*Error](err); ok && e.Reason != nil {
		n = *e.Reason
	}
	n.Text = MessageOf(err)
	return n
}
