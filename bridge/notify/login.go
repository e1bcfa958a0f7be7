package notify

import (
	"crypto/tls"
	"errors"
	"net/textproto"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/wneessen/go-mail/smtp"
)

// authMechanism is an SMTP password authentication mechanism.
type authMechanism struct {
	name           string
	safeWithoutTLS bool // does not expose the password, so it may be used without TLS
	with           func(user, password, host string, s *tls.ConnectionState) smtp.Auth
}

// authMechanisms returns the supported mechanisms, strongest first.
func authMechanisms() []authMechanism {
	return []authMechanism{
		{"SCRAM-SHA-256-PLUS", false, func(u, p, _ string, s *tls.ConnectionState) smtp.Auth { return smtp.ScramSHA256PlusAuth(u, p, s) }},
		{"SCRAM-SHA-256", true, func(u, p, _ string, _ *tls.ConnectionState) smtp.Auth { return smtp.ScramSHA256Auth(u, p) }},
		{"SCRAM-SHA-1-PLUS", false, func(u, p, _ string, s *tls.ConnectionState) smtp.Auth { return smtp.ScramSHA1PlusAuth(u, p, s) }},
		{"SCRAM-SHA-1", true, func(u, p, _ string, _ *tls.ConnectionState) smtp.Auth { return smtp.ScramSHA1Auth(u, p) }},
		{"NTLM", true, func(u, p, _ string, _ *tls.ConnectionState) smtp.Auth { return smtp.NTLMAuth(u, p, "") }},
		{"CRAM-MD5", true, func(u, p, _ string, _ *tls.ConnectionState) smtp.Auth { return smtp.CRAMMD5Auth(u, p) }},
		{"PLAIN", false, func(u, p, host string, _ *tls.ConnectionState) smtp.Auth {
			return smtp.PlainAuth("", u, p, host, false)
		}},
		{"LOGIN", false, func(u, p, host string, _ *tls.ConnectionState) smtp.Auth { return smtp.LoginAuth(u, p, host, false) }},
	}
}

// sendsPassword reports whether the mechanism gives the server the password itself.
func (w authMechanism) sendsPassword() bool { return w.name == "PLAIN" || w.name == "LOGIN" }

// loginMemory holds the result of a Mailer's last login. A server may offer mechanisms that it cannot verify, as Postfix does with
// saslauthd. Its refusal looks like that of a wrong password, and servers lock accounts after a few attempts.
type loginMemory struct {
	usesPassword atomic.Bool   // the next login uses PLAIN or LOGIN
	failing      atomic.Bool   // the last login was refused, so the next connection makes only one attempt
	succeeded    atomic.Bool   // a login has succeeded, and none was refused since
	keepPassword atomic.Bool   // PLAIN or LOGIN has worked, so a later refusal is not caused by the mechanism
	turn         chan struct{} // capacity 1; see awaitTurn
	rounds       loginRounds
}

// awaitTurn serializes the logins until one has succeeded. Otherwise a concurrent connection would spend its only attempt on the
// mechanism or the password that the server is about to refuse.
func (l *loginMemory) awaitTurn() (release func()) {
	if l.succeeded.Load() {
		return func() {}
	}
	l.turn <- struct{}{} // Close aborts the holder's session
	return func() { <-l.turn }
}

func (l *loginMemory) prefersPassword() bool { return l.usesPassword.Load() || l.keepPassword.Load() }

func (l *loginMemory) recordSuccess(w authMechanism) {
	if w.sendsPassword() {
		l.keepPassword.Store(true)
	}
	l.failing.Store(false)
	l.succeeded.Store(true)
	l.rounds.reset()
}

// errOtherMechanism accompanies a refused login that is worth repeating on a new connection.
var errOtherMechanism = errors.New("the SMTP server offers another mechanism")

// logIn authenticates with the strongest mechanism that the server offers, or with the password if the server has refused that.
// Without TLS, it never sends the password. With TLS, the server's certificate has been verified.
func (s *smtpSession) logIn(host string) error {
	_, offered := s.Extension("AUTH")
	state, noTLS := s.GetTLSConnectionState()
	usable := slices.DeleteFunc(authMechanisms(), func(w authMechanism) bool {
		return !slices.Contains(strings.Fields(offered), w.name) || noTLS != nil && !w.safeWithoutTLS
	})
	if len(usable) == 0 {
		return errors.New("cannot authenticate: the SMTP server offers no supported mechanism that protects the password on this connection")
	}
	m, chosen, fallback := s.mailer, usable[0], slices.IndexFunc(usable, authMechanism.sendsPassword)
	if fallback > 0 && m.login.prefersPassword() {
		chosen = usable[fallback]
	}
	err := s.Auth(chosen.with(m.cfg.User, string(m.cfg.Password), host, state))
	switch {
	case err == nil:
		s.mechanism = chosen.name
		m.login.recordSuccess(chosen)
		return nil
	case !isReply(err):
		return err
	case fallback > 0 && !isBroken(err) && !m.login.keepPassword.Load():
		m.login.usesPassword.Store(!chosen.sendsPassword())
		wasFailing := m.login.failing.Swap(true)
		if !wasFailing {
			return errors.Join(errOtherMechanism, err)
		}
	}
	m.login.succeeded.Store(false)
	if isPermanent(classifyReply(err)) { // a temporary failure says nothing about the password (RFC 4954, 6)
		m.login.rounds.recordRefusal(err, m.cfg.Retries)
	}
	return err
}

// isReply reports whether an error is a reply of the server, as opposed to a failure of the connection.
func isReply(err error) bool {
	_, ok := errors.AsType[*textproto.Error](err)
	return ok
}
