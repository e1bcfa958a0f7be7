// Package gate authenticates clients. It provides implementations of bridge.Gate, a login rate limiter, and the
// verification of hashed secrets.
//
// A gate runs in the connecting client's goroutine, before the client joins a room. It may be slow, and it owns no
// goroutine. Revocations invalidates logins afterwards.
package gate

import (
	"context"

	"dragoman/bridge"
)

// AllowAll admits every client under the user name that it gives, without verification. It is for development,
// where only localhost can connect. A client without a user name is a guest.
type AllowAll struct{}

// Admit returns a Principal for the given user name, without a role limit.
func (AllowAll) Admit(ctx context.Context, c bridge.Credentials) (bridge.Principal, error) {
	if err := ctx.Err(); err != nil {
		return bridge.Principal{}, &bridge.Error{Code: bridge.Unavailable, Msg: "the server did not answer in time", Err: err}
	}
	if c.User == "" {
		return bridge.Principal{}, nil
	}
	return bridge.Principal{User: bridge.UserID("open:" + c.User), Name: c.User}, nil
}

// Failed does nothing; see LoginLimiter.
func (AllowAll) Failed(bridge.Credentials) {}
