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
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
)

// odd is a mail server with habits, over connections in memory.
type odd struct {
	slow    time.Duration // before each answer
	hangsUp bool          // after it has taken a mail
	silent  bool          // it says nothing at all
	refuses bool          // "451 later" instead of taking the first mail
	wide    bool          // it has SMTPUTF8

	mu    sync.Mutex
	said  []string // commands
	mails []string
	ends  []net.Conn
	tasks sync.WaitGroup
}

func (o *odd) dial(context.Context, string, string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ends = append(o.ends, theirs)
	if !o.silent {
		o.tasks.Go(func() { o.serve(theirs) })
	}
	return ours, nil
}

func (o *odd) serve(c net.Conn) {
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
			if o.wide {
				err = answer("250-odd\r\n250 SMTPUTF8")
			} else {
				err = answer("250 odd")
			}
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

func (o *odd) take(lines *bufio.Scanner, answer func(string) error) error {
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

func (o *odd) got() (mails, said []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.mails), slices.Clone(o.said)
}

// with runs a test with a mailer and an odd server, in virtual time.
func (o *odd) with(t *testing.T, f func(t *testing.T, m *notify.Mailer)) {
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

// TestOneMailEach: neither a slow server nor one that hangs up, once it has taken a
// mail, is given it again.
func TestOneMailEach(t *testing.T) {
	for name, o := range map[string]*odd{"slow": {slow: 35 * time.Second}, "hangs up": {hangsUp: true}} {
		t.Run(name, func(t *testing.T) {
			o.with(t, func(t *testing.T, m *notify.Mailer) {
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				for _, err := range m.Post(ctx, []persist.Mail{to("a@example.org"), to("b@example.org"), to("c@example.org")}) {
					if err != nil {
						t.Error(err)
					}
				}
				pass(24 * time.Hour)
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

// TestOneMessageID: a mail program knows a mail that comes twice.
func TestOneMessageID(t *testing.T) {
	o := &odd{refuses: true}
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

// TestSilentServer: a server that says nothing holds up neither a mail for ever nor
// the end of the node.
func TestSilentServer(t *testing.T) {
	o := &odd{silent: true}
	o.with(t, func(t *testing.T, m *notify.Mailer) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		m.Post(ctx, []persist.Mail{to("a@example.org")})
		start := time.Now()
		m.Close()
		if d := time.Since(start); d > 2*time.Second {
			t.Errorf("the end takes %s", d)
		}
		if s := m.Stats(); s != (notify.Stats{Waiting: 1, Forsaken: 1}) {
			t.Errorf("%+v", s)
		}
	})
}

// TestNextProcess: what waits when a process ends, or dies, is sent by the next one.
func TestNextProcess(t *testing.T) {
	for name, dies := range map[string]bool{"ends": false, "dies": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, silent, good := openStore(t), &odd{silent: true}, &odd{}
				first := notify.New(config(), db.Mails(), notify.Options{Dial: silent.dial})
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				first.Post(ctx, []persist.Mail{to("a@example.org"), to("b@example.org")})
				if dies {
					// Nothing is let go by it: the letters are as they were put.
					if err := db.Mails().Put(t.Context(), "dead", time.Minute, []persist.QueuedMail{{ID: "x", Mail: to("c@example.org"), Written: time.Now()}}, 10); err != nil {
						t.Fatal(err)
					}
				}
				first.Close()
				second := notify.New(config(), db.Mails(), notify.Options{Dial: good.dial})
				pass(2 * time.Minute)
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

// TestNames: whatever people and rooms are called, they get their mail.
func TestNames(t *testing.T) {
	names := []string{`Room 12 (65" screen)`, `"Smith, Bob"`, `=HYPERLINK("http://x.example","a")`, `back\slash`, `<b@x.example>, c`, "Zoë \"Z\" Ünal", "a\x00b\x1b[2J"}
	o := &odd{}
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

// TestWideAddresses: other than ASCII goes out only where the server takes it.
func TestWideAddresses(t *testing.T) {
	for _, wide := range []bool{false, true} {
		o := &odd{wide: wide}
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
				t.Errorf("a header that not every server takes:\n%s", last)
			}
		})
	}
}
