package notify_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"mime"
	"mime/multipart"
	"net"
	"net/mail"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

// testServer is an SMTP server on in-memory connections, so that it works in virtual time.
type testServer struct {
	t      *testing.T
	server *smtp.Server
	conns  chan net.Conn
	closed chan struct{}
	done   chan struct{}

	mu     sync.Mutex
	got    []received
	broken func(to string) error // the server's reply to RCPT
	down   bool                  // connections are refused
	dials  int
	user   string // the authenticated user
}

type received struct {
	from, to, data string
}

func newTestServer(t *testing.T) *testServer {
	o := &testServer{t: t, conns: make(chan net.Conn), closed: make(chan struct{}), done: make(chan struct{})}
	o.server = smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return &testSession{o: o}, nil }))
	o.server.AllowInsecureAuth = true
	o.server.ErrorLog = discard{}
	go func() {
		defer close(o.done)
		if err := o.server.Serve(o); err != nil && !errors.Is(err, smtp.ErrServerClosed) {
			t.Errorf("the mail server: %v", err)
		}
	}()
	return o
}

type discard struct{}

func (discard) Printf(string, ...any) {}
func (discard) Println(...any)        {}

// Accept, Close and Addr implement net.Listener.
func (o *testServer) Accept() (net.Conn, error) {
	select {
	case c := <-o.conns:
		return c, nil
	case <-o.closed:
		return nil, net.ErrClosed
	}
}

func (o *testServer) Close() error   { close(o.closed); return nil }
func (o *testServer) Addr() net.Addr { return &net.TCPAddr{} }

func (o *testServer) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	o.mu.Lock()
	o.dials++
	down := o.down
	o.mu.Unlock()
	if down {
		return nil, errors.New("connection refused")
	}
	ours, theirs := net.Pipe()
	select {
	case o.conns <- theirs:
		return ours, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (o *testServer) set(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

func (o *testServer) mails() []received {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.got)
}

// testSession is one SMTP session.
type testSession struct {
	o        *testServer
	from, to string
}

func (c *testSession) AuthMechanisms() []string { return []string{sasl.Plain} }

func (c *testSession) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, user, password string) error {
		if password != "pass" {
			return errors.New("wrong password")
		}
		c.o.set(func() { c.o.user = user })
		return nil
	}), nil
}

func (c *testSession) Mail(from string, _ *smtp.MailOptions) error { c.from = from; return nil }

func (c *testSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	c.to = to
	c.o.mu.Lock()
	defer c.o.mu.Unlock()
	if c.o.broken != nil {
		return c.o.broken(to)
	}
	return nil
}

func (c *testSession) Data(r io.Reader) error {
	data, err := io.ReadAll(r)
	c.o.set(func() { c.o.got = append(c.o.got, received{c.from, c.to, string(data)}) })
	return err
}

func (c *testSession) Reset()        {}
func (c *testSession) Logout() error { return nil }

func config() notify.Config {
	c := notify.DefaultConfig()
	c.Server, c.Security, c.From, c.Hello = "mail.example.org:25", notify.Plain, `"The bridge" <bridge@example.org>`, "bridge.example.org"
	return c
}

func openStore(t *testing.T) *store.DB {
	t.Helper()
	db, err := store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: "a key of this test, and no other"})
	if err != nil {
		t.Fatal(err)
	}
	return db
}

// inBubble runs a test with a testServer and a Mailer in virtual time.
func inBubble(t *testing.T, change func(*notify.Config), f func(t *testing.T, o *testServer, m *notify.Mailer)) {
	synctest.Test(t, func(t *testing.T) {
		o, cfg := newTestServer(t), config()
		if change != nil {
			change(&cfg)
		}
		if err := cfg.Validate(); err != nil {
			t.Fatal(err)
		}
		db := openStore(t)
		m := notify.New(cfg, db.Mails(), notify.Options{Dial: o.dial, Log: slog.New(slog.DiscardHandler)})
		f(t, o, m)
		m.Close()
		m.Close() // it is idempotent
		if err := db.Close(); err != nil {
			t.Error(err)
		}
		if err := o.server.Close(); err != nil {
			t.Error(err)
		}
		<-o.done
	})
}

func to(address string) persist.Mail {
	return persist.Mail{
		To: persist.Contact{Name: "Zoë Ünal", Mail: address}, Subject: "Weekly: größer", Text: "Come at four.\n",
		Calendar: "BEGIN:VCALENDAR\r\nMETHOD:REQUEST\r\nEND:VCALENDAR\r\n", Method: "REQUEST",
		ReplyTo: persist.Contact{Name: "Alice", Mail: "alice@example.org"},
	}
}

// TestMail parses the delivered mail as a mail client does.
func TestMail(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, o *testServer, m *notify.Mailer) {
		if errs := m.Post(t.Context(), []persist.Mail{to("zoe@example.org")}); errs[0] != nil {
			t.Fatal(errs)
		}
		got := o.mails()
		if len(got) != 1 || got[0].from != "bridge@example.org" || got[0].to != "zoe@example.org" {
			t.Fatalf("%+v", got)
		}
		msg, err := mail.ReadMessage(strings.NewReader(got[0].data))
		if err != nil {
			t.Fatal(err)
		}
		words := new(mime.WordDecoder)
		if s, err := words.DecodeHeader(msg.Header.Get("Subject")); s != "Weekly: größer" || err != nil {
			t.Errorf("subject %q, %v", s, err)
		}
		if list, err := msg.Header.AddressList("To"); err != nil || list[0].Name != "Zoë Ünal" || list[0].Address != "zoe@example.org" {
			t.Errorf("to %v, %v", list, err)
		}
		if list, err := msg.Header.AddressList("Reply-To"); err != nil || list[0].Address != "alice@example.org" {
			t.Errorf("reply to %v, %v", list, err)
		}
		if at, err := msg.Header.Date(); err != nil || time.Since(at).Abs() > time.Minute {
			t.Errorf("date %v, %v", at, err)
		}
		kind, params, err := mime.ParseMediaType(msg.Header.Get("Content-Type"))
		if err != nil || kind != "multipart/alternative" {
			t.Fatalf("%s, %v", kind, err)
		}
		var parts []string
		for r := multipart.NewReader(msg.Body, params["boundary"]); ; {
			p, err := r.NextPart() // decodes quoted-printable
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			kind, params, err := mime.ParseMediaType(p.Header.Get("Content-Type"))
			data, _ := io.ReadAll(p)
			if err != nil || strings.ToLower(params["charset"]) != "utf-8" {
				t.Errorf("%s: %v, %v", kind, params, err)
			}
			parts = append(parts, kind+params["method"]+":"+strings.ReplaceAll(string(data), "\r\n", "|"))
		}
		want := []string{"text/plain:Come at four.|", "text/calendarREQUEST:BEGIN:VCALENDAR|METHOD:REQUEST|END:VCALENDAR|"}
		if !slices.Equal(parts, want) {
			t.Errorf("parts %q, want %q", parts, want)
		}
	})
}

// Names, addresses and subjects cannot inject mail headers.
func TestNoHeaderInjection(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, o *testServer, m *notify.Mailer) {
		mails := []persist.Mail{to("a@example.org"), to("b@example.org\r\nBcc: x@example.org"), to("not an address"), to("")}
		mails[0].Subject = "x\r\nBcc: evil@example.org\r\n\r\nbody"
		mails[0].To.Name = "A\nBcc: evil@example.org"
		mails[0].ReplyTo.Name = "B\u2028Bcc: evil@example.org\x00"
		errs := m.Post(t.Context(), mails)
		if errs[0] != nil || bridge.CodeOf(errs[1]) != bridge.BadRequest || bridge.CodeOf(errs[2]) != bridge.BadRequest || bridge.CodeOf(errs[3]) != bridge.BadRequest {
			t.Errorf("%v", errs)
		}
		msg, err := mail.ReadMessage(strings.NewReader(o.mails()[0].data))
		if err != nil {
			t.Fatal(err)
		}
		if msg.Header.Get("Bcc") != "" || msg.Header.Get("Subject") != "x  Bcc: evil@example.org    body" {
			t.Errorf("%v", msg.Header)
		}
		if s := m.Stats(); s != (notify.Stats{Sent: 1, Refused: 3}) {
			t.Errorf("%+v", s)
		}
	})
}

// A temporarily failing mail is retried for days. Post returns when its context is done.
func TestRetries(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, o *testServer, m *notify.Mailer) {
		o.set(func() { o.down = true })
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		start := time.Now()
		errs := m.Post(ctx, []persist.Mail{to("a@example.org"), to("b@example.org")})
		if errs[0] != nil || errs[1] != nil || time.Since(start) != 3*time.Second {
			t.Errorf("%v after %s", errs, time.Since(start))
		}
		advance(time.Minute)
		if s := m.Stats(); s.Waiting != 2 || s.Retried < 2 || s.Sent != 0 {
			t.Errorf("%+v", s)
		}
		advance(4 * 24 * time.Hour)
		o.set(func() { o.down = false })
		advance(3 * time.Hour)
		if s := m.Stats(); s.Sent != 2 || s.Waiting != 0 || s.GivenUp != 0 || len(o.mails()) != 2 {
			t.Errorf("%+v, %d mails", s, len(o.mails()))
		}
	})
}

// A permanent rejection is reported immediately. A temporary one drops the mail after the last retry.
func TestUndeliverableMailIsDropped(t *testing.T) {
	for _, c := range []struct {
		giveUp, after time.Duration
		retried       int64
	}{{0, 24 * time.Hour, 5}, {5 * 24 * time.Hour, 6 * 24 * time.Hour, 60}} {
		inBubble(t, func(cfg *notify.Config) { cfg.GiveUp = c.giveUp }, func(t *testing.T, o *testServer, m *notify.Mailer) {
			o.set(func() {
				o.broken = func(to string) error {
					switch to {
					case "nobody@example.org":
						return &smtp.SMTPError{Code: 550, Message: "no such mailbox"}
					case "full@example.org":
						return &smtp.SMTPError{Code: 452, Message: "the mailbox is full"}
					}
					return nil
				}
			})
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			errs := m.Post(ctx, []persist.Mail{to("nobody@example.org"), to("a@example.org"), to("full@example.org")})
			if bridge.CodeOf(errs[0]) != bridge.Unavailable || errs[1] != nil || errs[2] != nil {
				t.Errorf("%v", errs)
			}
			advance(c.after)
			if s := m.Stats(); s.Sent != 1 || s.GivenUp != 2 || s.Waiting != 0 || s.Retried < c.retried || s.Retried > c.retried+5 {
				t.Errorf("%+v", s)
			}
		})
	}
}

// advance advances virtual time and waits for the resulting work.
func advance(d time.Duration) {
	<-time.NewTimer(d).C
	synctest.Wait()
}

// The number of queued mails is limited.
func TestQueueLimit(t *testing.T) {
	inBubble(t, func(c *notify.Config) { c.Queue, c.Retries = 2, []time.Duration{time.Hour} }, func(t *testing.T, o *testServer, m *notify.Mailer) {
		o.set(func() { o.down = true })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if errs := m.Post(ctx, []persist.Mail{to("a@example.org"), to("b@example.org")}); errs[0] != nil || errs[1] != nil {
			t.Errorf("%v", errs)
		}
		if errs := m.Post(t.Context(), []persist.Mail{to("c@example.org")}); bridge.CodeOf(errs[0]) != bridge.TooMany {
			t.Errorf("%v", errs)
		}
		if s := m.Stats(); s != (notify.Stats{Waiting: 2, Refused: 1}) {
			t.Errorf("%+v", s)
		}
		m.Close()
		if errs := m.Post(t.Context(), []persist.Mail{to("d@example.org")}); bridge.CodeOf(errs[0]) != bridge.Unavailable {
			t.Errorf("after the end: %v", errs)
		}
	})
}

// Several mails share a connection.
func TestOneConnection(t *testing.T) {
	inBubble(t, func(c *notify.Config) { c.Senders = 1 }, func(t *testing.T, o *testServer, m *notify.Mailer) {
		var mails []persist.Mail
		for range 20 {
			mails = append(mails, to("a@example.org"))
		}
		for _, err := range m.Post(t.Context(), mails) {
			if err != nil {
				t.Error(err)
			}
		}
		if n := len(o.mails()); n != 20 || o.dials > 12 {
			t.Errorf("%d mails over %d connections", n, o.dials)
		}
	})
}

// The password is not sent over an unencrypted connection.
func TestLogin(t *testing.T) {
	inBubble(t, func(c *notify.Config) { c.User, c.Password = "bridge", "pass" }, func(t *testing.T, o *testServer, m *notify.Mailer) {
		// The server offers only PLAIN, which requires TLS.
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		m.Post(ctx, []persist.Mail{to("a@example.org")})
		if o.user != "" || m.Stats().Sent != 0 {
			t.Errorf("logged in as %q", o.user)
		}
	})
}

// With starttls, no mail is sent to a server that lacks STARTTLS.
func TestNoTLS(t *testing.T) {
	inBubble(t, func(c *notify.Config) { c.Security, c.Retries = notify.StartTLS, nil }, func(t *testing.T, o *testServer, m *notify.Mailer) {
		errs := m.Post(t.Context(), []persist.Mail{to("a@example.org")})
		if bridge.CodeOf(errs[0]) != bridge.Unavailable || len(o.mails()) != 0 {
			t.Errorf("%v, %d mails", errs, len(o.mails()))
		}
	})
}

func TestValidate(t *testing.T) {
	if err := (notify.Config{}).Validate(); err != nil {
		t.Errorf("no server: %v", err)
	}
	for want, change := range map[string]func(*notify.Config){
		"server":   func(c *notify.Config) { c.Server = "mail.example.org" },
		"security": func(c *notify.Config) { c.Security = "ssl" },
		"from":     func(c *notify.Config) { c.From = "nobody" },
		"timeout":  func(c *notify.Config) { c.Queue = 0 },
		"retries":  func(c *notify.Config) { c.Retries = []time.Duration{0} },
		"give_up":  func(c *notify.Config) { c.GiveUp = -1 },
	} {
		c := config()
		change(&c)
		if err := c.Validate(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

// The caller has lost the response to its commit, so it never calls Send.
func TestStagedMailIsSentAfterItsLease(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, o *testServer, m *notify.Mailer) {
		synctest.Wait()
		m.Stage(t.Context(), []persist.Mail{to("zoe@example.org")})
		time.Sleep(61 * time.Second) // virtual time
		if got := o.mails(); len(got) != 1 {
			t.Errorf("%d mails", len(got))
		}
	})
}

func TestLeasedInvitationDoesNotFollowItsCancellation(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, o *testServer, m *notify.Mailer) {
		one := to("zoe@example.org")
		one.Topic = "meeting/"
		invitation := m.Stage(t.Context(), []persist.Mail{one})
		one.Cancels, one.Subject = true, "Cancelled"
		m.Post(t.Context(), []persist.Mail{one})
		invitation.Send(t.Context())
		synctest.Wait()
		if got := o.mails(); len(got) != 1 || !strings.Contains(got[0].data, "Cancelled") || m.Stats().Waiting != 0 {
			t.Errorf("%+v, %+v", got, m.Stats())
		}
	})
}
