package nkmedia

import (
	"errors"
	"strconv"
	"strings"

	"dragoman/bridge"
)

// Error codes, also used as the reason in "destroyed" events (PROTOCOL.md 12).
const (
	internalError     = 100002
	timeout           = 100005
	notImplemented    = 100006
	processStopped    = 100010 // the connection that created the session has closed
	userStop          = 100011
	apiStop           = 100012
	unauthorized      = 100030
	notAuthenticated  = 100031
	alreadyAuth       = 100032
	userNotFound      = 100033
	duplicateID       = 100034
	invalidID         = 100035
	invalidOperation  = 100040
	invalidParameters = 100041
	unknownCommand    = 100042
	invalidAction     = 100043
	syntaxError       = 100044
	missingField      = 100045
	sessionTimeout    = 100060
	sessionNotFound   = 100062
	otherReason       = 100999 // any error without a code of its own
	noMediaServer     = 300001
	sessionFailed     = 300003
	incompatible      = 300004
	offerNotSet       = 300010
	answerSet         = 300013
	noCandidates      = 300014
	missingSDP        = 300015
	noRecorder        = 300030
	noConference      = 300032
	confNotFound      = 304001
	confExists        = 304002
	confDestroyed     = 304003
	invalidPublisher  = 304005
	publisherStopped  = 304006
)

// texts are the error texts that the protocol fixes (PROTOCOL.md 12). ~ stands for the variable part.
var texts = map[int]string{
	internalError:     "Internal error",
	timeout:           "Timeout",
	notImplemented:    "Not implemented",
	processStopped:    "Registered process stopped",
	userStop:          "User stop received",
	apiStop:           "API stop received",
	unauthorized:      "Unauthorized",
	notAuthenticated:  "Not authenticated",
	alreadyAuth:       "Already authenticated",
	userNotFound:      "User not found",
	duplicateID:       "Duplicated session id",
	invalidID:         "Invalid session id",
	invalidOperation:  "Invalid operation",
	invalidParameters: "Invalid parameters",
	unknownCommand:    "Unknown command '~'",
	invalidAction:     "Invalid action '~'",
	syntaxError:       "Syntax error: ~",
	missingField:      "Missing field: ~",
	sessionTimeout:    "Session timeout",
	sessionNotFound:   "Session not found",
	otherReason:       "~",
	noMediaServer:     "No mediaserver available",
	sessionFailed:     "Session has failed",
	incompatible:      "Incompatible session",
	offerNotSet:       "Offer not set",
	answerSet:         "Answer already set",
	noCandidates:      "No ICE candidates",
	missingSDP:        "Missing SDP",
	noRecorder:        "No active recorder",
	noConference:      "No active conf",
	confNotFound:      "Conference not found",
	confExists:        "Conference already exists",
	confDestroyed:     "Conference destroyed",
	invalidPublisher:  "Invalid publisher",
	publisherStopped:  "Publisher stopped",
}

// fault is an error on the wire.
type fault struct {
	Code int    `json:"code"`
	Text string `json:"error"`

	option string // the field and value that are not implemented; see refuseOption
}

// Error implements error.
func (f *fault) Error() string { return strconv.Itoa(f.Code) + " " + f.Text }

// refuse returns the fault for a code. The strings in of fill the variable part of its text.
func refuse(code int, of ...string) *fault {
	return &fault{Code: code, Text: strings.Replace(texts[code], "~", strings.Join(of, "."), 1)}
}

// wireCodes maps the bridge's error codes to the protocol's. A command may choose a more specific one.
var wireCodes = map[bridge.Code]int{
	bridge.BadRequest:      invalidParameters,
	bridge.Unauthenticated: unauthorized,
	bridge.WrongSecret:     unauthorized,
	bridge.Forbidden:       unauthorized,
	bridge.NotFound:        confNotFound,
	bridge.Exists:          confExists,
	bridge.RoomLocked:      unauthorized,
	bridge.RoomFull:        invalidOperation,
	bridge.Banned:          unauthorized,
	bridge.NotSupported:    notImplemented,
	bridge.TooMany:         otherReason, // with the bridge error's message as the text
	bridge.Lagged:          noMediaServer,
	bridge.Moved:           noMediaServer,
	bridge.Unavailable:     noMediaServer,
	bridge.Closed:          confNotFound,
	bridge.Internal:        internalError,
}

// faultOf converts a fault or a bridge error for the client. It returns false for any other error, which ends the
// connection.
func faultOf(err error) (*fault, bool) {
	if f, ok := errors.AsType[*fault](err); ok {
		return f, true
	}
	if e, ok := errors.AsType[*bridge.Error](err); ok {
		if e.Code == bridge.TooMany {
			return refuse(otherReason, bridge.MessageOf(err)), true
		}
		if code, ok := wireCodes[e.Code]; ok {
			return refuse(code), true
		}
	}
	return nil, false
}

// remapError converts a bridge error with one of the given codes to a fault, overriding wireCodes. Other errors
// are returned unchanged.
func remapError(err error, codes map[bridge.Code]int) error {
	if code, ok := codes[bridge.CodeOf(err)]; ok {
		return refuse(code)
	}
	return err
}
