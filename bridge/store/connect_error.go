package store

import (
	"crypto/tls"
	"errors"
	"io"
	"slices"
	"syscall"

	"github.com/jackc/pgx/v5/pgconn"
)

// connectError is the failure of all attempts to connect. It has the text of all of them, and unwraps to the decisive one.
type connectError struct{ all, decisive error }

// Error implements error.
func (e connectError) Error() string { return e.all.Error() }

// Unwrap returns the decisive attempt's error.
func (e connectError) Unwrap() error { return e.decisive }

// withDecisiveAttempt selects the attempt that explains pgx's joined error. With sslmode=prefer, pgx repeats each failed attempt
// without TLS. A server with only hostssl refuses that with the code of an unknown user, even if the login with TLS has succeeded.
func withDecisiveAttempt(err error) error {
	attempts := splitAttempts(err)
	for _, isDecisive := range []func(error) bool{
		isInvalidLogin,
		func(err error) bool { return errors.Is(err, ErrEarlierTimeline) },
		isUntrusted,
		func(err error) bool { return postgresState(err) == stateNoConnections },
		func(err error) bool {
			return errors.Is(err, pgconn.ErrReadOnlyConnection) || errors.Is(err, errQueryHeld)
		},
		func(err error) bool { return postgresState(err) == stateUnavailable }, // it is starting or stopping
	} {
		if i := slices.IndexFunc(attempts, isDecisive); i >= 0 {
			return connectError{err, attempts[i]}
		}
	}
	if i := slices.IndexFunc(attempts, isDisconnect); i >= 0 && postgresState(err) == stateRejected {
		return connectError{err, attempts[i]}
	}
	return err
}

func isUntrusted(err error) bool {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return untrusted
}

func isDisconnect(err error) bool {
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}

// isInvalidLogin reports whether a server has refused the password or the database. Unlike code 28000, that does not depend on TLS.
func isInvalidLogin(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || e.Code == "28000" {
		return false
	}
	return postgresState(err) == stateRejected || e.Code == "3D000" || e.Code == "42501" // invalid_catalog_name, insufficient_privilege
}

// splitAttempts returns the errors that err joins.
func splitAttempts(err error) []error {
	for e := err; e != nil; e = errors.Unwrap(e) {
		if joined, ok := e.(interface{ Unwrap() []error }); ok {
			return joined.Unwrap()
		}
	}
	return nil
}
