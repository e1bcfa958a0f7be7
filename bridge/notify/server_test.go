package notify_test

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/mail"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
)

// quirkyServer is an SMTP server with configurable faults, on in-memory connections.
type quirkyServer struct {
	slow    time.Duration // delay before each reply
	hangsUp bool          // closes the connection after accepting a mail
	silent  bool          // never replies
	refuses bool          // replies "451 later" to the first mail
	wide    bool          // supports SMTPUTF8

	hasLogin     bool // offers CRAM-MD5
	refusesLogin atomic.Bool

	mu    sync.Mutex
	said  []string // the received commands
	mails []string
	ends  []net.Conn
	tasks sync.WaitGroup
}

func (o *quirkyServer) dial(context.Context, string, string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ends = append(o.ends, theirs)
	if !o.silent {
		o.tasks.Go(func() { o.serve(theirs) })
	}
	return ours, nil
}

func (o *quirkyServer) serve(c net.Conn) {
	defer c.Close()
	answer := func(text string) error {
		<-time.NewTimer(o.slow).C
		_, err := c.Write([]byte(text + "\r\n"))
		return err
	}
	lines := bufio.NewScanner(c)
	err := answer("220 odd")
	for err == nil && lines.Scan() {
		line := lines.Text()
		o.mu.Lock()
		o.said = append(o.said, line)
		o.mu.Unlock()
		switch verb, _, _ := strings.Cut(line, " "); verb {
		case "EHLO":
			switch {
			case o.wide:
				err = answer("250-odd\r\n250 SMTPUTF8")
			case o.hasLogin:
				err = answer("250-odd\r\n250 AUTH CRAM-MD5")
			default:
				err = answer("250 odd")
			}
		case "AUTH":
			err = answer(map[bool]string{true: "535 invalid password", false: "235 welcome"}[o.refusesLogin.Load()])
		case "DATA":
			if err = answer("354 go on"); err == nil {
				err = o.take(lines, answer)
			}
		case "QUIT":
			_ = answer("221 bye")
			return
		default:
			err = answer("250 yes")
		}
	}
}

func (o *quirkyServer) take(lines *bufio.Scanner, answer func(string) error) error {
	var data strings.Builder
	for lines.Scan() && lines.Text() != "." {
		data.WriteString(lines.Text() + "\r\n")
	}
	o.mu.Lock()
	o.mails = append(o.mails, data.String())
	refuse := o.refuses && len(o.mails) == 1
	o.mu.Unlock()
	if refuse {
		return answer("451 later")
	}
	if err := answer("250 taken"); err != nil {
		return err
	}
	if o.hangsUp {
		return errors.New("enough")
	}
	return nil
}

func (o *quirkyServer) got() (mails, said []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.mails), slices.Clone(o.said)
}

// with runs a test with a Mailer and this server in virtual time.
func (o *quirkyServer) with(t *testing.T, f func(t *testing.T, m *notify.Mailer)) {
	synctest.Test(t, func(t *testing.T) {
		db := openStore(t)
		m := notify.New(config(), db.Mails(), notify.Options{Dial: o.dial})
		f(t, m)
		m.Close()
		for _, c := range o.ends {
			c.Close()
		}
		o.tasks.Wait()
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
}

// An accepted mail is not sent again, even if the server is slow or closes the connection.
func TestAcceptedMailIsNotResent(t *testing.T) {
	for name, o := range map[string]*quirkyServer{"slow": {slow: 35 * time.Second}, "hangs up": {hangsUp: true}} {
		t.Run(name, func(t *testing.T) {
			o.with(t, func(t *testing.T, m *notify.Mailer) {
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				for _, err := range m.Post(ctx, []persist.Mail{to("a@example.org"), to("b@example.org"), to("c@example.org")}) {
					if err != nil {
						t.Error(err)
					}
				}
				advance(24 * time.Hour)
				mails, _ := o.got()
				var to []string
				for _, text := range mails {
					msg, err := mail.ReadMessage(strings.NewReader(text))
					if err != nil {
						t.Fatal(err)
					}
					list, err := msg.Header.AddressList("To")
					if err != nil {
						t.Fatal(err)
					}
					to = append(to, list[0].Address)
				}
				slices.Sort(to)
				if got := strings.Join(to, " "); got != "a@example.org b@example.org c@example.org" {
					t.Errorf("mails to %s", got)
				}
				if s := m.Stats(); s != (notify.Stats{Sent: 3}) {
					t.Errorf("%+v", s)
				}
			})
		})
	}
}

// A retried mail has the same Message-ID, so that mail clients can detect duplicates.
func TestRetryKeepsMessageID(t *testing.T) {
	o := &quirkyServer{refuses: true}
	o.with(t, func(t *testing.T, m *notify.Mailer) {
		m.Post(t.Context(), []persist.Mail{to("a@example.org")})
		mails, _ := o.got()
		var ids []string
		for _, text := range mails {
			msg, err := mail.ReadMessage(strings.NewReader(text))
			if err != nil {
				t.Fatal(err)
			}
			ids = append(ids, msg.Header.Get("Message-ID")+msg.Header.Get("Date"))
		}
		if len(ids) != 2 || ids[0] != ids[1] || !strings.Contains(ids[0], "@example.org>") {
			t.Errorf("%q", ids)
		}
	})
}

// An unresponsive server blocks neither Post nor Close.
func TestSilentServer(t *testing.T) {
	o := &quirkyServer{silent: true}
	o.with(t, func(t *testing.T, m *notify.Mailer) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		m.Post(ctx, []persist.Mail{to("a@example.org")})
		start := time.Now()
		m.Close()
		if d := time.Since(start); d > 2*time.Second {
			t.Errorf("Close took %s", d)
		}
		if s := m.Stats(); s != (notify.Stats{Waiting: 1, Forsaken: 1}) {
			t.Errorf("%+v", s)
		}
	})
}

// The next process sends the mail that was queued when a process stopped or crashed.
func TestNextProcess(t *testing.T) {
	for name, dies := range map[string]bool{"ends": false, "dies": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, silent, good := openStore(t), &quirkyServer{silent: true}, &quirkyServer{}
				first := notify.New(config(), db.Mails(), notify.Options{Dial: silent.dial})
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				first.Post(ctx, []persist.Mail{to("a@example.org"), to("b@example.org")})
				if dies {
					// A crashed process does not release its lease.
					if err := db.Mails().Put(t.Context(), "dead", time.Minute, []persist.QueuedMail{{ID: "x", Mail: to("c@example.org"), Written: time.Now()}}, 10); err != nil {
						t.Fatal(err)
					}
				}
				first.Close()
				second := notify.New(config(), db.Mails(), notify.Options{Dial: good.dial})
				advance(2 * time.Minute)
				want := int64(2)
				if dies {
					want = 3
				}
				if s := second.Stats(); s != (notify.Stats{Sent: want}) {
					t.Errorf("%+v", s)
				}
				second.Close()
				for _, c := range slices.Concat(silent.ends, good.ends) {
					c.Close()
				}
				good.tasks.Wait()
				if err := db.Close(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// Names with special characters are encoded correctly in mail headers.
func TestNames(t *testing.T) {
	names := []string{`Room 12 (65" screen)`, `"Smith, Bob"`, `=HYPERLINK("http://x.example","a")`, `back\slash`, `<b@x.example>, c`, "Zoë \"Z\" Ünal", "a\x00b\x1b[2J"}
	o := &quirkyServer{}
	o.with(t, func(t *testing.T, m *notify.Mailer) {
		for _, name := range names {
			one := to("a@example.org")
			one.To.Name, one.ReplyTo.Name = name, name
			if errs := m.Post(t.Context(), []persist.Mail{one}); errs[0] != nil {
				t.Errorf("%s: %v", name, errs[0])
			}
		}
		mails, _ := o.got()
		if len(mails) != len(names) {
			t.Fatalf("%d mails", len(mails))
		}
		for i, want := range names {
			if i == len(names)-1 {
				want = "a b [2J"
			}
			msg, err := mail.ReadMessage(strings.NewReader(mails[i]))
			if err != nil {
				t.Fatal(err)
			}
			for _, header := range []string{"To", "Reply-To"} {
				list, err := msg.Header.AddressList(header)
				if err != nil || len(list) != 1 || list[0].Name != want {
					t.Errorf("%s %v, %v; want %q", header, list, err, want)
				}
			}
		}
	})
}

// Non-ASCII addresses are used only if the server supports SMTPUTF8.
func TestNonASCIIAddresses(t *testing.T) {
	for _, wide := range []bool{false, true} {
		o := &quirkyServer{wide: wide}
		o.with(t, func(t *testing.T, m *notify.Mailer) {
			plain := to("a@example.org")
			plain.ReplyTo.Mail = "zoë@example.org"
			errs := m.Post(t.Context(), []persist.Mail{to("zoë@example.org"), plain})
			if (errs[0] == nil) != wide || errs[1] != nil {
				t.Errorf("SMTPUTF8 %t: %v", wide, errs)
			}
			mails, said := o.got()
			for _, line := range said {
				if strings.HasPrefix(line, "MAIL") && strings.Contains(line, "SMTPUTF8") != (wide && line == said[1]) {
					t.Errorf("%t: %q", wide, said)
				}
			}
			if last := mails[len(mails)-1]; strings.Contains(last, "zoë") {
				t.Errorf("a header contains a non-ASCII address:\n%s", last)
			}
		})
	}
}
