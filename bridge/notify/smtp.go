package notify

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/textproto"
	"os"
	"time"

	"github.com/wneessen/go-mail/smtp"

	"dragoman/bridge/persist"
)

// refusal is why a mail is never taken.
type refusal struct{ error }

// Unwrap returns the cause.
func (r *refusal) Unwrap() error { return r.error }

// isFinal reports whether the server has said that it will never take a mail.
func isFinal(err error) bool {
	_, ok := errors.AsType[*refusal](err)
	return ok
}

// errEnded says that the server has had enough of a connection: it was not asked
// about the mail.
var errEnded = errors.New("the server has ended the connection")

// line is a connection on which the server has some time for each of its answers
// (RFC 5321, 4.5.3.2), however many there are.
type line struct {
	net.Conn
	patience time.Duration
}

// Write gives the server its time anew.
func (l *line) Write(p []byte) (int, error) {
	l.begin()
	return l.Conn.Write(p)
}

func (l *line) begin() { _ = l.SetDeadline(time.Now().Add(l.patience)) } // its next use says what is wrong

// conversation is a connection to the mail server.
type conversation struct {
	*smtp.Client
	m    *Mailer
	line *line
	stop func() bool
}

// converse hands letters over on one connection. It returns how many of them are
// done with; the others need another one.
func (m *Mailer) converse(letters []persist.QueuedMail) int {
	began := time.Now()
	c, err := m.connect()
	if err != nil {
		for _, l := range letters {
			m.settle(l, began, err)
		}
		return len(letters)
	}
	defer c.bye()
	for i, l := range letters {
		if m.ctx.Err() != nil {
			break
		}
		err := c.deliver(l)
		if i > 0 && errors.Is(err, errEnded) {
			return i
		}
		m.settle(l, began, err) // nothing that comes later takes back that it was accepted
		began = time.Now()
		if err != nil && (isBroken(err) || c.Reset() != nil) {
			return i + 1
		}
	}
	return len(letters)
}

// connect greets the server, protects the connection and logs in.
func (m *Mailer) connect() (*conversation, error) {
	host, _, err := net.SplitHostPort(m.cfg.Server)
	if err != nil {
		return nil, err
	}
	dial := m.o.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	ctx, cancel := context.WithTimeout(m.cut, m.cfg.Timeout)
	defer cancel()
	conn, err := dial(ctx, "tcp", m.cfg.Server)
	if err != nil {
		return nil, err
	}
	c := &conversation{m: m, line: &line{conn, m.cfg.Timeout}}
	c.stop = context.AfterFunc(m.cut, func() { conn.Close() })
	if err := c.open(host); err != nil {
		c.stop()
		conn.Close()
		return nil, err
	}
	return c, nil
}

func (c *conversation) open(host string) (err error) {
	cfg := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
	c.line.begin()
	var conn net.Conn = c.line
	if c.m.cfg.Security == TLS {
		conn = tls.Client(c.line, cfg)
	}
	if c.Client, err = smtp.NewClient(conn, host); err != nil {
		return err
	}
	hello := c.m.cfg.Hello
	if hello == "" {
		if hello, err = os.Hostname(); err != nil {
			return err
		}
	}
	if err := c.Hello(hello); err != nil {
		return err
	}
	if c.m.cfg.Security == StartTLS {
		if ok, _ := c.Extension("STARTTLS"); !ok {
			return errors.New("the server has no STARTTLS: mail.security says that it is needed")
		}
		if err := c.StartTLS(cfg); err != nil {
			return err
		}
	}
	if c.m.cfg.User == "" {
		return nil
	}
	return c.logIn(host)
}

// bye ends the conversation. Everything was said by now, so no answer matters.
func (c *conversation) bye() {
	c.line.patience = byeTime
	_ = c.Quit()
	c.stop()
	c.line.Close()
}

// byeTime is how long the server may take to say goodbye.
const byeTime = 5 * time.Second

// deliver hands one letter over.
func (c *conversation) deliver(l persist.QueuedMail) error {
	to, err := envelope(l.To.Mail)
	if err != nil {
		return &refusal{err}
	}
	from := c.m.from.Address
	can, _ := c.Extension("SMTPUTF8")
	wide := !isASCII(to.Address) || !isASCII(from)
	if wide && !can {
		return &refusal{errors.New("the server has no SMTPUTF8, and takes only addresses in ASCII")}
	}
	c.SkipSMTPUTF8(!wide)
	if err := c.Mail("<" + from + ">"); err != nil {
		if isBroken(err) {
			return errors.Join(errEnded, err)
		}
		return judged(err)
	}
	if err := c.Rcpt("<" + to.Address + ">"); err != nil {
		return judged(err)
	}
	w, err := c.Data()
	if err != nil {
		return judged(err)
	}
	if _, err := c.m.message(l, to, wide).WriteTo(w); err != nil {
		return err
	}
	c.line.patience = 2 * c.m.cfg.Timeout
	defer func() { c.line.patience = c.m.cfg.Timeout }()
	return judged(w.Close())
}

// codeClosing is the answer of a server that closes the connection (RFC 5321, 3.8).
const codeClosing = 421

// isBroken reports whether nothing more can be said on a connection.
func isBroken(err error) bool {
	if _, ours := errors.AsType[*refusal](err); ours {
		return false
	}
	e, answered := errors.AsType[*textproto.Error](err)
	return !answered || e.Code == codeClosing
}

// judged makes a refusal of an answer that is one for good.
func judged(err error) error {
	if e, ok := errors.AsType[*textproto.Error](err); ok && e.Code >= 500 {
		return &refusal{err}
	}
	return err
}
