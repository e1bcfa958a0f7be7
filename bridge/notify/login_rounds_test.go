package notify_test

import (
	"context"
	"net"
	"net/textproto"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
)

// loginServer replies to AUTH with a text that the test can change, and counts the accepted mails.
type loginServer struct {
	reply atomic.Value
	mails atomic.Int64
}

func (s *loginServer) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	go func() {
		defer server.Close()
		c := textproto.NewConn(server)
		for reply := "220 ready"; c.PrintfLine("%s", reply) == nil; {
			line, err := c.ReadLine()
			switch verb, _, _ := strings.Cut(line, " "); {
			case err != nil:
				return
			case verb == "EHLO":
				reply = "250-ready\r\n250 AUTH CRAM-MD5"
			case verb == "AUTH":
				reply = s.reply.Load().(string)
			case verb == "DATA":
				c.PrintfLine("354 go on")
				c.ReadDotBytes()
				s.mails.Add(1)
				fallthrough
			default:
				reply = "250 ok"
			}
		}
	}()
	return client, nil
}

func postOne(t *testing.T, m *notify.Mailer) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	m.Post(ctx, []persist.Mail{to("a@example.org")})
}

func (s *loginServer) expectMails(t *testing.T, n int64, limit time.Duration) {
	t.Helper()
	start := time.Now()
	for s.mails.Load() < n && time.Since(start) < 3*time.Hour {
		advance(time.Second)
	}
	if waited := time.Since(start); waited > limit {
		t.Errorf("mail %d has waited for %v, want at most %v", n, waited, limit)
	}
}

// These replies say nothing about the password (RFC 4954, 6).
func TestTemporaryLoginFailureDoesNotDelayLaterMail(t *testing.T) {
	for _, reply := range []string{"454 4.7.0 Temporary authentication failure", "421 4.3.2 Service not available"} {
		for _, outage := range []time.Duration{time.Second, 7 * time.Minute, 40 * time.Minute} {
			t.Run(reply[:3]+"/"+outage.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, cfg, db := &loginServer{}, config(), openStore(t)
					defer db.Close()
					cfg.User, cfg.Password = "bridge", "valid"
					s.reply.Store(reply)
					m := notify.New(cfg, db.Mails(), notify.Options{Dial: s.dial})
					defer m.Close()
					postOne(t, m)
					advance(outage)
					s.reply.Store("235 welcome")
					postOne(t, m)
					s.expectMails(t, 1, time.Second)
				})
			})
		}
	}
}

func TestCorrectedPasswordSendsRecentMailSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, cfg, db := &loginServer{}, config(), openStore(t)
		defer db.Close()
		cfg.User, cfg.Password = "bridge", "outdated"
		s.reply.Store("535 invalid password")
		m := notify.New(cfg, db.Mails(), notify.Options{Dial: s.dial})
		postOne(t, m)
		advance(40 * time.Minute)
		postOne(t, m)
		advance(30 * time.Second)
		m.Close()

		s.reply.Store("235 welcome")
		m = notify.New(cfg, db.Mails(), notify.Options{Dial: s.dial})
		defer m.Close()
		s.expectMails(t, 1, time.Minute)
	})
}
