package notify

import (
	"crypto/tls"
	"errors"
	"slices"
	"strings"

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

// logIn authenticates with the strongest mechanism that the server offers.
func (s *smtpSession) logIn(host string) error {
	_, known := s.Extension("AUTH")
	state, err := s.GetTLSConnectionState()
	for _, w := range authMechanisms() {
		if slices.Contains(strings.Fields(known), w.name) && (w.safeWithoutTLS || err == nil) {
			return s.Auth(w.with(s.mailer.cfg.User, string(s.mailer.cfg.Password), host, state))
		}
	}
	return errors.New("cannot authenticate: the SMTP server offers no supported mechanism that protects the password on this connection")
}
