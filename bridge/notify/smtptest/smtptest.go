// Package smtptest starts a real SMTP server for tests. It passes each mail to the test, except those to Unknown.
package smtptest

import (
	"errors"
	"io"
	"net"
	"testing"

	"github.com/emersion/go-smtp"
)

// Mail is a received mail: its last recipient, and its data including the header.
type Mail struct{ To, Data string }

// Addresses that the server refuses.
const (
	Unknown = "no-such-user@example.org" // as a recipient
	Refused = "blocked@example.org"      // as a sender
	Deleted = "deleted@example.org"      // as a sender, with the status code of an unknown mailbox
)

// maxUnread is the number of mails that are buffered before the server blocks.
const maxUnread = 100

// Start starts a server on a free loopback port. It stops when the test ends.
func Start(t testing.TB) (addr string, got <-chan Mail) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return Serve(t, l)
}

// Serve is Start on a given listener.
func Serve(t testing.TB, l net.Listener) (addr string, got <-chan Mail) {
	return ServeDeferring(t, l, func(string) bool { return false })
}

// ServeDeferring is Serve for a server that replies 451 to a recipient if defers returns true. Sessions call it concurrently.
func ServeDeferring(t testing.TB, l net.Listener, defers func(to string) bool) (addr string, got <-chan Mail) {
	o := backend{make(chan Mail, maxUnread), defers}
	s := smtp.NewServer(o)
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	t.Cleanup(func() {
		if err := errors.Join(s.Close(), <-done); err != nil && !errors.Is(err, smtp.ErrServerClosed) {
			t.Error(err)
		}
	})
	return l.Addr().String(), o.got
}

type backend struct {
	got    chan Mail
	defers func(to string) bool
}

func (o backend) NewSession(*smtp.Conn) (smtp.Session, error) { return &session{backend: o}, nil }

// session is one connection.
type session struct {
	backend
	to string
}

func (*session) Reset()        {}
func (*session) Logout() error { return nil }

func (*session) Mail(from string, _ *smtp.MailOptions) error {
	switch from {
	case Refused:
		return &smtp.SMTPError{Code: 554, EnhancedCode: smtp.EnhancedCode{5, 7, 1}, Message: "access denied"}
	case Deleted:
		return &smtp.SMTPError{Code: 550, EnhancedCode: smtp.EnhancedCode{5, 1, 1}, Message: "no such sender"}
	}
	return nil
}

func (s *session) Rcpt(to string, _ *smtp.RcptOptions) error {
	if to == Unknown {
		return &smtp.SMTPError{Code: 550, EnhancedCode: smtp.EnhancedCode{5, 1, 1}, Message: "no such user"}
	}
	if s.defers(to) {
		return &smtp.SMTPError{Code: 451, EnhancedCode: smtp.EnhancedCode{4, 7, 1}, Message: "try again later"}
	}
	s.to = to
	return nil
}

func (s *session) Data(r io.Reader) error {
	data, err := io.ReadAll(r)
	s.got <- Mail{s.to, string(data)}
	return err
}
