// Package gate is who may come in: implementations of bridge.Gate, a brake against
// those who guess, and the check of secrets that are stored as hashes.
//
// A gate works in the goroutine of the client that knocks, before any room is
// asked. It may be slow; it owns no goroutine. Revocations invalidates logins afterwards.
package gate

import (
	"context"

	"dragoman/bridge"
)

// AllowAll lets everybody in and believes what they say: for development, where only
// this machine can connect. Who names no user is a guest.
type AllowAll struct{}

// Admit grants whatever the room gives, to a user of the name that was given.
func (AllowAll) Admit(ctx context.Context, c bridge.Credentials) (bridge.Grant, error) {
	if err := ctx.Err(); err != nil {
		return bridge.Grant{}, &bridge.Error{Code: bridge.Unavailable, Msg: "the server did not answer in time", Err: err}
	}
	if c.User == "" {
		return bridge.Grant{}, nil
	}
	return bridge.Grant{User: bridge.UserID("open:" + c.User), Name: c.User}, nil
}

// Failed does nothing: nobody is refused here for failing. See Brake.
func (AllowAll) Failed(bridge.Credentials) {}
