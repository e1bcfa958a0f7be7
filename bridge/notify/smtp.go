package notify

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/textproto"
	"os"
	"strings"
	"time"

	"github.com/wneessen/go-mail/smtp"

	"dragoman/bridge/persist"
)

// permanentError is a delivery error that must not be retried.
type permanentError struct{ error }

// Unwrap returns the cause.
func (e *permanentError) Unwrap() error { return e.error }

// isPermanent reports whether a mail was rejected permanently.
func isPermanent(err error) bool {
	_, ok := errors.AsType[*permanentError](err)
	return ok
}

// errEnded reports that the server closed the connection before the mail was offered to it.
var errEnded = errors.New("the SMTP server closed the connection")

// timeoutConn is a connection with a separate timeout for each server reply (RFC 5321, 4.5.3.2).
type timeoutConn struct {
	net.Conn
	timeout time.Duration
}

// Write restarts the timeout.
func (c *timeoutConn) Write(p []byte) (int, error) {
	c.resetDeadline()
	return c.Conn.Write(p)
}

func (c *timeoutConn) resetDeadline() { _ = c.SetDeadline(time.Now().Add(c.timeout)) } // the next read or write reports the error

// smtpSession is a connection to the mail server.
type smtpSession struct {
	*smtp.Client
	mailer *Mailer
	conn   *timeoutConn
	stop   func() bool

	mechanism string // of the login; empty: none
}

// sendBatch sends mails on one connection. It returns how many it has handled; the rest need a new connection.
func (m *Mailer) sendBatch(letters []persist.QueuedMail) int {
	began := time.Now()
	s, err := m.connect()
	if err != nil {
		for _, l := range letters {
			m.recordResult(l, began, err)
		}
		return len(letters)
	}
	defer s.quit()
	for i, l := range letters {
		if m.ctx.Err() != nil {
			break
		}
		if !m.prepareSend(l) {
			continue
		}
		err := s.deliver(l)
		if i > 0 && errors.Is(err, errEnded) {
			return i
		}
		m.recordResult(l, began, err) // record it now, so that a later error cannot undo an acceptance
		began = time.Now()
		if err != nil && (isBroken(err) || s.Reset() != nil) {
			return i + 1
		}
	}
	return len(letters)
}

// connect opens a connection, negotiates TLS and authenticates. After a refused login, it returns that error until the next round.
func (m *Mailer) connect() (*smtpSession, error) {
	if m.cfg.User != "" {
		defer m.login.awaitTurn()()
	}
	if err := m.login.rounds.refusal(); err != nil {
		return nil, err
	}
	s, err := m.openSession()
	if errors.Is(err, errOtherMechanism) { // the SMTP client ends the connection after a refused login
		s, err = m.openSession()
	}
	return s, err
}

func (m *Mailer) openSession() (*smtpSession, error) {
	host, _, err := net.SplitHostPort(m.cfg.Server)
	if err != nil {
		return nil, err
	}
	dial := m.o.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	ctx, cancel := context.WithTimeout(m.sessionCtx, m.cfg.Timeout)
	defer cancel()
	conn, err := dial(ctx, "tcp", m.cfg.Server)
	if err != nil {
		return nil, err
	}
	s := &smtpSession{mailer: m, conn: &timeoutConn{conn, m.cfg.Timeout}}
	s.stop = context.AfterFunc(m.sessionCtx, func() { conn.Close() })
	if err := s.open(host); err != nil {
		s.stop()
		conn.Close()
		return nil, err
	}
	return s, nil
}

func (s *smtpSession) open(host string) (err error) {
	cfg := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12, RootCAs: s.mailer.o.Roots}
	s.conn.resetDeadline()
	var conn net.Conn = s.conn
	if s.mailer.cfg.Security == TLS {
		conn = tls.Client(s.conn, cfg)
	}
	if s.Client, err = smtp.NewClient(conn, host); err != nil {
		return err
	}
	hello := s.mailer.cfg.Hello
	if hello == "" {
		if hello, err = os.Hostname(); err != nil {
			return err
		}
		hello = qualifyHello(hello, s.conn.LocalAddr())
	}
	if err := s.Hello(hello); err != nil {
		return err
	}
	if s.mailer.cfg.Security == StartTLS {
		if ok, _ := s.Extension("STARTTLS"); !ok {
			return errors.New("the SMTP server does not offer STARTTLS, which mail.security requires")
		}
		if err := s.StartTLS(cfg); err != nil {
			return err
		}
	}
	if s.mailer.cfg.User == "" {
		return nil
	}
	return s.logIn(host)
}

// qualifyHello replaces a host name without a domain by the address literal of the connection (RFC 5321, 4.1.4).
func qualifyHello(name string, local net.Addr) string {
	tcp, ok := local.(*net.TCPAddr)
	switch {
	case strings.Contains(name, ".") || !ok:
		return name
	case tcp.IP.To4() == nil:
		return "[IPv6:" + tcp.IP.String() + "]"
	}
	return "[" + tcp.IP.String() + "]"
}

// quit ends the session. All mails have been handled by now, so the reply is ignored.
func (s *smtpSession) quit() {
	s.conn.timeout = quitTimeout
	_ = s.Quit()
	s.stop()
	s.conn.Close()
}

// quitTimeout is how long the server may take to reply to QUIT.
const quitTimeout = 5 * time.Second

// deliver sends one mail.
func (s *smtpSession) deliver(l persist.QueuedMail) error {
	to, err := parseRecipient(l.To.Mail)
	if err != nil {
		return &permanentError{err}
	}
	wide, err := s.sendSender(to.Address)
	if err != nil {
		return err
	}
	if err := s.sendRecipient(to.Address); err != nil {
		return err
	}
	w, err := s.Data()
	if err != nil {
		return classifyReply(err)
	}
	if _, err := s.mailer.buildMessage(l, to, wide).WriteTo(w); err != nil {
		return err
	}
	s.conn.timeout = 2 * s.mailer.cfg.Timeout
	defer func() { s.conn.timeout = s.mailer.cfg.Timeout }()
	return classifyReply(w.Close())
}

// sendSender sends MAIL. wide reports whether the sender's or the recipient's address needs SMTPUTF8.
func (s *smtpSession) sendSender(to string) (wide bool, err error) {
	from := s.mailer.from.Address
	can, _ := s.Extension("SMTPUTF8")
	wide = !isASCII(to) || !isASCII(from)
	if wide && !can {
		return wide, &permanentError{errors.New("cannot use a non-ASCII address: the SMTP server does not support SMTPUTF8")}
	}
	s.SkipSMTPUTF8(!wide)
	if err = s.Mail("<" + from + ">"); err != nil && isBroken(err) {
		return wide, errors.Join(errEnded, err)
	}
	return wide, classifyReply(err)
}

// sendRecipient sends RCPT.
func (s *smtpSession) sendRecipient(to string) error { return classifyReply(s.Rcpt("<" + to + ">")) }

// codeClosing is the reply code of a server that closes the connection (RFC 5321, 3.8).
const codeClosing = 421

// isBroken reports whether an error leaves the connection unusable.
func isBroken(err error) bool {
	if _, ours := errors.AsType[*permanentError](err); ours {
		return false
	}
	e, answered := errors.AsType[*textproto.Error](err)
	return !answered || e.Code == codeClosing
}

// classifyReply wraps a 5xx reply in a permanentError.
func classifyReply(err error) error {
	if e, ok := errors.AsType[*textproto.Error](err); ok && e.Code >= 500 {
		return &permanentError{err}
	}
	return err
}
