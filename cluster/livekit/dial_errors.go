package livekit

import (
	"errors"
	"log/slog"
	"net/url"
	"regexp"
	"strings"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
)

// unreachableError is the error of a connection attempt on which the server has not decided.
type unreachableError struct{ error }

var (
	errNoUDP   = errors.New("signalling works, but media does not connect over UDP; trying ICE-TCP")
	errNoMedia = errors.New("signalling works, but media connects over neither UDP nor ICE-TCP; open the server's media ports")
	errSilent  = errors.New("no packets arrive from the server")
)

// gatewayError matches the responses of a reverse proxy without its server. The SDK reports only the body.
var gatewayError = regexp.MustCompile(`(?i)^\s*$|bad gateway|gateway time`)

// classifyDialError returns the error of a failed join, without secrets.
func (s *server) classifyDialError(err error, token bridge.Secret, took time.Duration, triedTCP bool) error {
	cause, isNetworkError := errors.AsType[*url.Error](err)
	switch timedOut := errors.Is(err, lksdk.ErrConnectionTimeout); {
	case timedOut && triedTCP:
		return unreachableError{errNoMedia}
	case timedOut:
		return unreachableError{errNoUDP}
	case isNetworkError:
		return unreachableError{s.scrub(cause.Err, token)} // the long URL would displace the cause
	case gatewayError.MatchString(err.Error()):
		return unreachableError{errors.New("the reverse proxy does not reach the server")}
	case took >= connectTime:
		return unreachableError{s.scrub(err, token)}
	}
	return s.scrub(err, token)
}

// Unwrap returns the cause.
func (e unreachableError) Unwrap() error { return e.error }

func isUnreachable(err error) bool {
	_, is := errors.AsType[unreachableError](err)
	return is
}

// isUnavailable also accepts the errors that stand for either an outage or a full room. No room is full for a hidden connection.
func isUnavailable(err error) bool {
	text := err.Error()
	return isUnreachable(err) || strings.HasPrefix(text, "unavailable") || text == lksdk.ErrCannotConnectSignal.Error()
}

// setFailed records a failed connection attempt, and returns its log level, which is low for the frequent retries of an outage.
func (s *status) setFailed(err error) slog.Level {
	_, _, previous := s.get()
	s.set(Failed, err)
	if isUnreachable(err) && previous == err.Error() {
		return slog.LevelDebug
	}
	return slog.LevelWarn
}
