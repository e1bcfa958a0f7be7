package notify_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
)

// saslServer offers SCRAM, but can verify only PLAIN.
type saslServer struct {
	cfg   notify.Config
	roots *x509.CertPool
	delay time.Duration // of a refusal

	mu       sync.Mutex
	attempts []string
	hello    string
	outage   bool // no password can be verified
}

func startSASLServer(t *testing.T) *saslServer {
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	o := &saslServer{cfg: config(), roots: x509.NewCertPool()}
	o.roots.AddCert(certified.Certificate())
	server := smtp.NewServer(smtp.BackendFunc(func(c *smtp.Conn) (smtp.Session, error) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.hello = c.Hostname()
		return saslSession{&testSession{o: &testServer{}}, o}, nil
	}))
	server.TLSConfig, server.AllowInsecureAuth, server.ErrorLog = &tls.Config{Certificates: certified.TLS.Certificates}, true, discard{}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(l) })
	t.Cleanup(func() {
		l.Close()
		server.Close()
		serving.Wait()
	})
	o.cfg.Server, o.cfg.Security, o.cfg.User, o.cfg.Password = l.Addr().String(), notify.StartTLS, "bridge", "pass"
	o.cfg.Retries = nil
	return o
}

type saslSession struct {
	*testSession
	server *saslServer
}

func (saslSession) AuthMechanisms() []string {
	return []string{"SCRAM-SHA-256", "CRAM-MD5", sasl.Plain}
}

func (c saslSession) Auth(mechanism string) (sasl.Server, error) {
	if mechanism != sasl.Plain {
		<-time.After(c.server.delay) // lets concurrent logins overlap
	}
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	c.server.attempts = append(c.server.attempts, mechanism)
	if mechanism != sasl.Plain || c.server.outage {
		return nil, smtp.ErrAuthFailed
	}
	return c.testSession.Auth(mechanism)
}

// post sends three mails, one after the other, and returns how many have failed.
func (o *saslServer) post(t *testing.T) (failed int) {
	db := openStore(t)
	m := notify.New(o.cfg, db.Mails(), notify.Options{Roots: o.roots})
	for range 3 {
		if errors.Join(m.Post(t.Context(), []persist.Mail{to("a@example.org")})...) != nil {
			failed++
		}
	}
	m.Close()
	if err := db.Close(); err != nil {
		t.Error(err)
	}
	return failed
}

func TestLoginFallsBackToThePassword(t *testing.T) {
	const scram, plain = "SCRAM-SHA-256", sasl.Plain
	for name, c := range map[string]struct {
		change   func(*saslServer)
		failed   int
		attempts []string
	}{
		"the right password":       {func(*saslServer) {}, 0, []string{scram, plain, plain, plain}},
		"a wrong password":         {func(o *saslServer) { o.cfg.Password = "typo" }, 3, []string{scram, plain, scram, plain}},
		"without TLS":              {func(o *saslServer) { o.cfg.Security = notify.Plain }, 3, []string{scram, scram, scram}},
		"an untrusted certificate": {func(o *saslServer) { o.roots = x509.NewCertPool() }, 3, nil},
	} {
		t.Run(name, func(t *testing.T) {
			o := startSASLServer(t)
			c.change(o)
			failed := o.post(t)
			o.mu.Lock()
			defer o.mu.Unlock()
			if failed != c.failed || !slices.Equal(o.attempts, c.attempts) {
				t.Errorf("%d mails have failed after the attempts %v, want %d and %v", failed, o.attempts, c.failed, c.attempts)
			}
		})
	}
}

// startMailer returns a Mailer that is closed at the end of the test.
func (o *saslServer) startMailer(t *testing.T) *notify.Mailer {
	db := openStore(t)
	m := notify.New(o.cfg, db.Mails(), notify.Options{Roots: o.roots})
	t.Cleanup(func() {
		m.Close()
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

// Each batch of a large invitation has its own connection.
func TestConcurrentFirstLoginsFallBack(t *testing.T) {
	o := startSASLServer(t)
	o.cfg.Senders, o.delay = 2, 200*time.Millisecond
	errs := o.startMailer(t).Post(t.Context(), slices.Repeat([]persist.Mail{to("a@example.org")}, 60))
	failed := slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(failed) > 0 || !slices.Equal(o.attempts, []string{"SCRAM-SHA-256", sasl.Plain, sasl.Plain}) {
		t.Errorf("%d mails have failed after the attempts %v", len(failed), o.attempts)
	}
}

func TestLoginKeepsThePasswordAcrossAnOutage(t *testing.T) {
	o := startSASLServer(t)
	m := o.startMailer(t)
	for i, outage := range []bool{false, true, false, true, true, false} {
		o.mu.Lock()
		o.outage = outage
		o.mu.Unlock()
		if err := errors.Join(m.Post(t.Context(), []persist.Mail{to("a@example.org")})...); (err != nil) != outage {
			t.Errorf("mail %d, outage %t: %v", i, outage, err)
		}
	}
}

func TestRefusedLoginIsRepeatedOncePerRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, cfg, db := &quirkyServer{slow: 10 * time.Millisecond, hasLogin: true}, config(), openStore(t)
		o.refusesLogin.Store(true)
		cfg.User, cfg.Password = "bridge", "outdated"
		m := notify.New(cfg, db.Mails(), notify.Options{Dial: o.dial})
		post := func(n int) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			m.Post(ctx, slices.Repeat([]persist.Mail{to("a@example.org")}, n))
		}
		expect := func(after time.Duration, logins, sent int) {
			t.Helper()
			advance(after)
			mails, said := o.got()
			said = slices.DeleteFunc(said, func(line string) bool { return !strings.HasPrefix(line, "AUTH") })
			if len(said) != logins && logins >= 0 || len(mails) != sent {
				t.Errorf("%d logins and %d mails, want %d and %d", len(said), len(mails), logins, sent)
			}
		}
		post(120)
		expect(5*time.Second, 1, 0)
		expect(10*time.Second, 2, 0)
		post(1) // waits for the same round
		expect(40*time.Second, 2, 0)
		expect(time.Minute, 3, 0)
		expect(5*time.Minute, 4, 0)
		o.refusesLogin.Store(false)
		expect(31*time.Minute, -1, 121)

		o.mu.Lock()
		o.said = nil
		o.mu.Unlock()
		o.refusesLogin.Store(true)
		post(30) // a success has restarted the delays
		expect(15*time.Second, 2, 121)
		m.Close()
		o.tasks.Wait()
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestGreetingIsQualified(t *testing.T) {
	o := startSASLServer(t)
	o.cfg.Hello, o.cfg.Timeout = "", time.Minute
	if _, err := notify.Reach(t.Context(), o.cfg, notify.ReachOptions{Roots: o.roots}); err != nil {
		t.Fatal(err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !strings.Contains(o.hello, ".") {
		t.Errorf("the greeting is %q", o.hello)
	}
}
