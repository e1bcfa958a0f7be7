package dialects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/bridge/gate"
)

// RevokedReason is the reason that a client is given when its login is no longer valid.
const RevokedReason = "login revoked"

// ParticipantUser returns the ID under which the user of a login joins rooms. It differs only for Spreed, whose users have
// the prefix "open:" in stored bans, chat messages and the call history.
func ParticipantUser(login bridge.UserID) bridge.UserID {
	if name, ok := strings.CutPrefix(string(login), "spreed:"); ok {
		return bridge.UserID("open:" + name)
	}
	return login
}

// NewPasswordGate returns the gate for a dialect's user file or callback. With neither, it returns nil in development mode,
// and otherwise gate.DenyAll, because any client could claim any account.
func (e Env) NewPasswordGate(a *Accounts) (bridge.Gate, error) {
	switch {
	case a.UserFile != "":
		users, err := gate.NewUsers(a.UserFile, e.Log)
		if err != nil {
			return nil, fmt.Errorf("user_file: %w", err)
		}
		return users, nil
	case a.Callback.URL != "":
		return gate.NewCallback(a.Callback)
	case e.Dev:
		return nil, nil
	}
	return gate.DenyAll{}, nil
}

// CheckPassword checks a login with e.Gate, which rate-limits failed logins, and then with the result of NewPasswordGate.
func (e Env) CheckPassword(ctx context.Context, passwords bridge.Gate, c bridge.Credentials) (bridge.Principal, error) {
	p, err := e.Gate.Admit(ctx, c)
	if err != nil || passwords == nil {
		return p, err
	}
	p, err = passwords.Admit(ctx, c)
	if code := bridge.CodeOf(err); code == bridge.Unauthenticated || code == bridge.WrongSecret {
		e.Gate.Failed(c)
	}
	return p, err
}

// VerifyLogin checks the login behind a token and counts a refusal. See gate.Revocations.Verify.
func (e Env) VerifyLogin(ctx context.Context, l gate.Login) (gate.Login, error) {
	l, err := e.Revocations.Verify(ctx, l)
	if e.Counts != nil && errors.Is(err, gate.ErrRevoked) {
		e.Counts.Revoked.Add(1)
	}
	return l, err
}

// watchedLogins is the logins that a connection depends on.
type watchedLogins struct {
	lifetime context.Context // the request's context, which outlives the socket while a dialect lingers
	signal   chan struct{}
	all      []*watchedLogin
}

type watchedLogin struct {
	login   gate.Login
	revoked atomic.Bool
	end     func(context.Context) error
}

// WatchLogin calls end from the connection's goroutine when the login is revoked, its account is deleted
// or its password is replaced. An error from end closes the connection. The returned function cancels the watch.
func (c *Conn) WatchLogin(l gate.Login, end func(context.Context) error) (stop func()) {
	if l.User == "" {
		return func() {}
	}
	w, signal := &watchedLogin{login: l, end: end}, c.logins.signal
	c.logins.all = append(c.logins.all, w)
	unwatch := c.Env.Revocations.Watch(c.logins.lifetime, l, func() {
		w.revoked.Store(true)
		select {
		case signal <- struct{}{}:
		default:
		}
	})
	return func() {
		unwatch()
		c.logins.all = slices.DeleteFunc(c.logins.all, func(x *watchedLogin) bool { return x == w })
	}
}

// Revoked is signalled when EndRevoked has work. A dialect that keeps participants after Serve
// has returned must receive from it.
func (c *Conn) Revoked() <-chan struct{} { return c.logins.signal }

// EndRevoked calls the end function of every revoked login, the latest watch first.
func (c *Conn) EndRevoked(ctx context.Context) error {
	var errs []error
	for _, w := range slices.Backward(slices.Clone(c.logins.all)) {
		if !w.revoked.Swap(false) {
			continue
		}
		c.Log.Info("session ended: login revoked, account deleted or password changed", "user", string(w.login.User))
		if n := c.Env.Counts; n != nil {
			n.Revoked.Add(1)
		}
		errs = append(errs, w.end(ctx))
	}
	return errors.Join(errs...)
}
