//go:build long && linux

package doctor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/config"
	"dragoman/e2e/testkit"
)

func TestMailThroughPostfix(t *testing.T) {
	p := startPostfix(t)
	good := notify.DefaultConfig()
	good.Server, good.From, good.User, good.Password = p.address, "Meetings <meet@example.org>", "meet", postfixPassword
	diagnose := func(to string, change func(*notify.Config)) string {
		c := &checkup{cfg: config.Default(), roots: p.roots, mailTo: to}
		c.cfg.Mail = good
		change(&c.cfg.Mail)
		return fmt.Sprint(checkMail(t.Context(), c))
	}
	contains(t, diagnose("", func(c *notify.Config) { c.Password = "typo" }), "mail.server fail", "535")
	if n := p.passwordChecks.Load(); n != 1 {
		t.Errorf("a wrong password was checked %d times", n)
	}
	contains(t, diagnose("", func(*notify.Config) {}), "mail.server ok", "the login with PLAIN", "delivery is not tested")
	contains(t, diagnose("", func(c *notify.Config) { c.Hello = "node1" }), "mail.server warn", "504")
	contains(t, diagnose("", func(c *notify.Config) { c.User = "" }), "mail.server warn", "554", "set mail.user")
	contains(t, diagnose("", func(c *notify.Config) { c.Security = notify.Plain }), "mail.server fail")
	contains(t, diagnose("gus@example.net", func(c *notify.Config) { c.User = "" }), "mail.server fail", "554")
	contains(t, diagnose("gus@example.net", func(*notify.Config) {}), "mail.server ok", "a test mail to gus@example.net")

	db, err := store.Open(t.Context(), store.Config{URL: "sqlite:" + t.TempDir() + "/store.db", Key: "a key of this test, and no other"})
	p.check(err)
	defer db.Close()
	m := notify.New(good, db.Mails(), notify.Options{Roots: p.roots})
	defer m.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	p.check(errors.Join(m.Post(ctx, []persist.Mail{{To: persist.Contact{Mail: "ida@example.net"}, Subject: "Invitation", Text: "At four.\n"}})...))
	inbox := p.readInbox(2)
	contains(t, inbox, "Subject: Test mail from Dragoman", "Subject: Invitation")
	if n := strings.Count(inbox, "Delivered-To:"); n != 2 {
		t.Errorf("%d mails were delivered, want the test mail and the invitation", n)
	}
}

// Before compatibility level 3.6, Postfix checks the recipient's domain before it decides whether to relay.
func TestPostfixThatChecksTheDomainFirst(t *testing.T) {
	// The table gives the reply of reject_unknown_recipient_domain without a DNS query.
	p := startPostfix(t, "compatibility_level = 2",
		"smtpd_recipient_restrictions = check_recipient_access inline:{ {example.invalid = 450 4.1.2 Domain not found} }")
	c := &checkup{cfg: config.Default(), roots: p.roots}
	c.cfg.Mail.Server, c.cfg.Mail.From = p.address, "meet@example.org"
	contains(t, fmt.Sprint(checkMail(t.Context(), c)), "mail.server ok", "Domain not found", "relaying to other domains is not tested")
	c.mailTo = "gus@example.net"
	contains(t, fmt.Sprint(checkMail(t.Context(), c)), "mail.server fail", "Relay access denied", "set mail.user")
}
