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

// stampsTimeout bounds loadFirstStamps, which delays the node's start.
const stampsTimeout = 10 * time.Second

// userFile returns nil if the accounts have another source.
func (srv *server) userFile() *gate.Users {
	file, _ := srv.passwords.(*gate.Users)
	return file
}

// loadFirstStamps prepares the user file for the tokens that have no stamp.
func (srv *server) loadFirstStamps() {
	file := srv.userFile()
	if file == nil || srv.env.Revocations == nil { // the check of the configuration has no database
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), stampsTimeout)
	defer cancel()
	if err := file.LoadFirstStamps(ctx, srv.env.Store.Tickets(), Name); err != nil {
		srv.env.Log.Warn("could not load the state of the user file; tokens without a password stamp may outlast a change of the password", "err", err)
	}
}

// assumeLogin returns the login of a party from another node, which has no token here. That node has checked the password.
func (srv *server) assumeLogin(p bridge.Participant) gate.Login {
	l := srv.loginOf(account{User: p.User, AuthTime: p.Joined.UnixMilli()})
	if name, ofFile := l.FileUser(); ofFile {
		l.Stamp = l.File.Stamp(name)
	}
	return l
}

// loginOf returns the login that an account derives from.
func (srv *server) loginOf(a account) gate.Login {
	l := gate.Login{User: a.User, File: srv.userFile(), Stamp: a.Stamp}
	if a.AuthTime != 0 {
		l.Issued = time.UnixMilli(a.AuthTime)
	}
	return l
}

// loginEnd returns when the user must authenticate again. It reports false for guests and for
// users of the user file, whose account can be checked at any time.
func (srv *server) loginEnd(a account) (end time.Time, bounded bool) {
	l := srv.loginOf(a)
	if _, ofFile := l.FileUser(); ofFile || !a.known() {
		return end, false
	}
	end = l.Issued.Add(max(srv.cfg.LoginLife, srv.cfg.TokenLife))
	if expires := time.Unix(a.Expires, 0); expires.After(end) {
		end = expires // an operator's token may be valid for longer
	}
	return end, true
}

// verifyAccount checks an account that was authenticated earlier. For a user of the user file it
// returns the current name and address.
func (srv *server) verifyAccount(ctx context.Context, a account) (account, error) {
	l, err := srv.env.VerifyLogin(ctx, srv.loginOf(a))
	if err != nil {
		return account{}, err
	}
	a.AuthTime = l.Issued.UnixMilli()
	if end, bounded := srv.loginEnd(a); bounded && !time.Now().Before(end) {
		return account{}, &bridge.Error{
			Code: bridge.Unauthenticated, Msg: "the login has expired (dialects.asn.login_life); log in again", Err: errExpired,
		}
	}
	if name, ofFile := l.FileUser(); ofFile {
		if g, listed := l.File.Lookup(name); listed {
			return passwordAccount(g, name, l.Issued, l.Stamp), nil
		}
	}
	return a, nil
}

// verifyClaims is verifyAccount for the content of a token.
func (srv *server) verifyClaims(ctx context.Context, c Claims) (Claims, error) {
	a, err := srv.verifyAccount(ctx, c.account())
	if err != nil {
		return Claims{}, err
	}
	verified := a.claims()
	verified.Conference, verified.Requested, verified.Issuer = c.Conference, c.Requested, c.Issuer
	return verified, nil
}

// tokenLife returns the lifetime of a new token, which does not outlast the login.
func (srv *server) tokenLife(a account) time.Duration {
	if end, bounded := srv.loginEnd(a); bounded {
		return min(srv.cfg.TokenLife, time.Until(end))
	}
	return srv.cfg.TokenLife
}

// watchLogin closes the connection when its login is revoked or has expired.
func (h *connHandler) watchLogin() {
	h.conn.WatchLogin(h.server.loginOf(h.account), func(context.Context) error {
		return &dialects.Hangup{Code: websocket.ClosePolicyViolation, Reason: dialects.RevokedReason}
	})
	if end, bounded := h.server.loginEnd(h.account); bounded {
		h.conn.After(time.Until(end), h.closeExpired)
	}
}

// closeExpired closes the connection so that the client logs in again. It waits until the
// connection has no parties, because expiry must not interrupt a meeting.
func (h *connHandler) closeExpired(context.Context) error {
	if len(h.memberships) > 0 {
		h.conn.After(h.server.cfg.KeepAlive, h.closeExpired)
		return nil
	}
	return &dialects.Hangup{Code: websocket.ClosePolicyViolation, Reason: "login expired (dialects.asn.login_life)"}
}

// watchLogin removes the party when the login is revoked. The login can differ from the
// connection's, and the party can outlive the connection.
func (ms *membership) watchLogin(l gate.Login) {
	ms.unwatchLogin()
	ms.login, ms.stopWatch = l, ms.handler.conn.WatchLogin(l, ms.removeRevoked)
}

func (ms *membership) unwatchLogin() {
	if ms.stopWatch != nil {
		ms.stopWatch()
		ms.stopWatch = nil
	}
}

func (ms *membership) removeRevoked(ctx context.Context) error {
	err := ms.sendSelfRemoved(rose.ReasonRemoved, bridge.ParticipantID{}, dialects.RevokedReason)
	if err := ms.handler.conn.Leave(ctx, ms.session, bridge.ByWish); err != nil {
		ms.log().Warn("leaving the room failed", "err", err)
	}
	ms.end(ctx)
	return err
}
