package asn

import (
	"context"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// loginOf returns the login that an account derives from.
func (d *server) loginOf(a account) gate.Login {
	l := gate.Login{User: a.User}
	l.File, _ = d.passwords.(*gate.Users)
	if a.AuthTime != 0 {
		l.Issued = time.UnixMilli(a.AuthTime)
	}
	return l
}

// loginEnd returns when the user must authenticate again. It reports false for guests and for
// users of the user file, whose account can be checked at any time.
func (d *server) loginEnd(a account) (end time.Time, bounded bool) {
	l := d.loginOf(a)
	if _, ofFile := l.FileUser(); ofFile || !a.known() {
		return end, false
	}
	end = l.Issued.Add(max(d.cfg.LoginLife, d.cfg.TokenLife))
	if expires := time.Unix(a.Expires, 0); expires.After(end) {
		end = expires // an operator's token may be valid for longer
	}
	return end, true
}

// verifyAccount checks an account that was authenticated earlier. For a user of the user file it
// returns the current name and address.
func (d *server) verifyAccount(ctx context.Context, a account) (account, error) {
	l, err := d.env.VerifyLogin(ctx, d.loginOf(a))
	if err != nil {
		return account{}, err
	}
	a.AuthTime = l.Issued.UnixMilli()
	if end, bounded := d.loginEnd(a); bounded && !time.Now().Before(end) {
		return account{}, &bridge.Error{
			Code: bridge.Unauthenticated, Msg: "the login has expired (dialects.asn.login_life); log in again", Err: errExpired,
		}
	}
	if name, ofFile := l.FileUser(); ofFile {
		if g, listed := l.File.Lookup(name); listed {
			return passwordAccount(g, name, l.Issued), nil
		}
	}
	return a, nil
}

// verifyClaims is verifyAccount for the content of a token.
func (d *server) verifyClaims(ctx context.Context, c Claims) (Claims, error) {
	a, err := d.verifyAccount(ctx, c.account())
	if err != nil {
		return Claims{}, err
	}
	verified := a.claims()
	verified.Conference, verified.Requested, verified.Issuer = c.Conference, c.Requested, c.Issuer
	return verified, nil
}

// tokenLife returns the lifetime of a new token, which does not outlast the login.
func (d *server) tokenLife(a account) time.Duration {
	if end, bounded := d.loginEnd(a); bounded {
		return min(d.cfg.TokenLife, time.Until(end))
	}
	return d.cfg.TokenLife
}

// watchLogin closes the connection when its login is revoked or has expired.
func (s *connHandler) watchLogin() {
	s.c.WatchLogin(s.d.loginOf(s.account), func(context.Context) error {
		return &dialects.Hangup{Code: websocket.ClosePolicyViolation, Reason: dialects.RevokedReason}
	})
	if end, bounded := s.d.loginEnd(s.account); bounded {
		s.c.After(time.Until(end), s.closeExpired)
	}
}

// closeExpired closes the connection so that the client logs in again. It waits until the
// connection has no parties, because expiry must not interrupt a meeting.
func (s *connHandler) closeExpired(context.Context) error {
	if len(s.memberships) > 0 {
		s.c.After(s.d.cfg.KeepAlive, s.closeExpired)
		return nil
	}
	return &dialects.Hangup{Code: websocket.ClosePolicyViolation, Reason: "login expired (dialects.asn.login_life)"}
}

// watchLogin removes the party when the login is revoked. The login can differ from the
// connection's, and the party can outlive the connection.
func (t *membership) watchLogin(l gate.Login) {
	t.unwatchLogin()
	t.login, t.stopWatch = l, t.s.c.WatchLogin(l, t.removeRevoked)
}

func (t *membership) unwatchLogin() {
	if t.stopWatch != nil {
		t.stopWatch()
		t.stopWatch = nil
	}
}

func (t *membership) removeRevoked(ctx context.Context) error {
	err := t.sendSelfRemoved(rose.ReasonRemoved, bridge.ParticipantID{}, dialects.RevokedReason)
	if err := t.s.c.Leave(ctx, t.session, bridge.ByWish); err != nil {
		t.s.c.Log.Warn("leaving the room failed", "err", err)
	}
	t.end(ctx)
	return err
}
