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
	Refusal   error  // of the test mail or the sender, or of a test recipient for a reason other than its address; may be nil
	// Unknown holds the refusals that concern only the address of a test recipient. They say nothing about real invitees.
	Unknown []error
	Relays  bool // the server has accepted a recipient at another domain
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
		return Reached{Mechanism: s.mechanism, Refusal: s.deliver(persist.QueuedMail{ID: rand.Text(), Mail: test, Written: time.Now()})}, nil
	}
	return s.tryEnvelopes(), nil
}

// tryEnvelopes offers the sender's own address as a recipient, and then foreignRecipient.
func (s *smtpSession) tryEnvelopes() Reached {
	got, from := Reached{Mechanism: s.mechanism}, s.mailer.from.Address
	for _, to := range []string{from, foreignRecipient} {
		if _, err := s.sendSender(to); err != nil {
			got.Refusal = fmt.Errorf("the sender %s: %w", from, err)
			break
		}
		switch err := s.sendRecipient(to); {
		case err == nil:
			got.Relays = to == foreignRecipient
		case isUnknownRecipient(err, to == foreignRecipient && s.mechanism == ""):
			got.Unknown = append(got.Unknown, fmt.Errorf("%s: %w", to, err))
		default:
			got.Refusal = fmt.Errorf("the test recipient %s: %w", to, err)
			return got
		}
		if s.Reset() != nil {
			break // some servers disconnect after an unknown recipient
		}
	}
	return got
}

var (
	enhancedCode = regexp.MustCompile(`^[45]\.\d+\.\d+ `)
	// unknownRecipient matches the status codes of a bad mailbox, domain or address, and of a null MX (RFC 3463, RFC 7505).
	unknownRecipient = regexp.MustCompile(`^[45]\.1\.(1|2|3|10) `)
)

// codeNoMailbox is the reply code for an unavailable mailbox (RFC 5321, 4.2.3). Servers also deny relaying with it.
const codeNoMailbox = 550

// isUnknownRecipient reports whether a refusal concerns only the recipient's address. Without an enhanced status code, that
// is assumed unless the recipient may need a login that the session lacks.
func isUnknownRecipient(err error, mayNeedLogin bool) bool {
	e, ok := errors.AsType[*textproto.Error](err)
	return ok && (unknownRecipient.MatchString(e.Msg) || e.Code == codeNoMailbox && !enhancedCode.MatchString(e.Msg) && !mayNeedLogin)
}
