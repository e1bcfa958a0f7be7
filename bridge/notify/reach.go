package notify

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"net/mail"
	"net/textproto"
	"regexp"
	"time"

	"dragoman/bridge/persist"
)

// reachTime is the timeout for each server reply during Reach.
const reachTime = 10 * time.Second

// foreignRecipient stands for an invitee at another domain. Its domain does not exist (RFC 2606), so no third server is asked about it.
const foreignRecipient = "invitee@example.invalid"

// ReachOptions holds the optional parameters of Reach.
type ReachOptions struct {
	To    string         // the recipient of a test mail; empty: none is sent
	Roots *x509.CertPool // nil: the system's CAs
}

// Reached is the result of Reach after the connection and the login have succeeded.
type Reached struct {
	Mechanism string // of the login; empty: none
	Refusal   error  // why the server has refused the sender, a recipient or the test mail; may be nil
}

// Reach checks the mail settings by the steps of a delivery. Without a recipient, it stops before the mail's data.
func Reach(ctx context.Context, cfg Config, o ReachOptions) (Reached, error) {
	cfg.Timeout = min(cfg.Timeout, reachTime)
	from := cfg.Sender()
	m := &Mailer{cfg: cfg, o: Options{Roots: o.Roots}, from: &mail.Address{Name: from.Name, Address: from.Mail}, sessionCtx: ctx}
	m.login.turn = make(chan struct{}, 1)
	s, err := m.connect()
	if err != nil {
		return Reached{}, err
	}
	defer s.quit()
	if o.To != "" {
		test := persist.Mail{To: persist.Contact{Mail: o.To}, Subject: "Test mail from Dragoman", Text: "dragoman doctor has sent this mail to test the mail server.\n"}
		return Reached{s.mechanism, s.deliver(persist.QueuedMail{ID: rand.Text(), Mail: test, Written: time.Now()})}, nil
	}
	return Reached{s.mechanism, s.tryEnvelopes(from.Mail, foreignRecipient)}, nil
}

// tryEnvelopes returns the first refusal that does not concern only the recipient's address.
func (s *smtpSession) tryEnvelopes(recipients ...string) error {
	for _, to := range recipients {
		if _, err := s.sendSender(to); err != nil {
			return fmt.Errorf("from %s: %w", s.mailer.from.Address, err)
		}
		if err := s.sendRecipient(to); err != nil && !isUnknownRecipient(err) {
			return fmt.Errorf("to %s: %w", to, err)
		}
		if err := s.Reset(); err != nil {
			return nil // some servers disconnect after an unknown recipient
		}
	}
	return nil
}

// unknownRecipient matches the status codes of a bad mailbox, domain or address, and of a null MX (RFC 3463, RFC 7505).
var unknownRecipient = regexp.MustCompile(`^[45]\.1\.(1|2|3|10) `)

func isUnknownRecipient(err error) bool {
	e, ok := errors.AsType[*textproto.Error](err)
	return ok && unknownRecipient.MatchString(e.Msg)
}
