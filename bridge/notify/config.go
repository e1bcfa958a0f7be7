// Package notify sends email and webhooks. It implements persist.Mailer with SMTP (RFC 5321). Mail is queued in a
// store (persist.Mails), so that it survives restarts and can be retried for days.
//
// A Mailer runs a dispatcher and a few sender goroutines until Close. The next process or another node sends the
// mail that is still queued then.
package notify

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/mail"
	"strconv"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Transport security modes of the SMTP connection.
const (
	StartTLS = "starttls" // require an upgrade with STARTTLS
	TLS      = "tls"      // implicit TLS (RFC 8314)
	Plain    = "plain"    // no encryption; for a server on this host
)

// Config configures outgoing mail.
type Config struct {
	// Host and port of the SMTP server. If empty, no mail is sent.
	Server string
	// Encryption of the SMTP connection. starttls: require STARTTLS; tls: implicit TLS; plain: none, for a server on this host. One of: starttls, tls, plain.
	Security string
	// User name for SMTP authentication. If empty, no authentication is used.
	User string
	// Password for SMTP authentication.
	Password bridge.Secret
	// Sender address of all mail, with an optional display name.
	From string
	// Host name to send in the EHLO command. If empty, this host's name is used, or its IP address if the name has no domain.
	Hello string
	// Timeout for each reply of the SMTP server. The reply to the message data gets twice as long.
	Timeout time.Duration
	// Maximum number of queued mails. Further mails are refused, except for 10 000 cancellations.
	Queue int
	// Maximum number of concurrent SMTP connections.
	Senders int
	// Delays between delivery attempts; the last one repeats until give_up. If empty, a mail is dropped after its first failure.
	Retries []time.Duration
	// Total time for which delivery of a mail is retried. 0: stop after the last delay in retries.
	GiveUp time.Duration
}

// DefaultConfig returns the default settings.
func DefaultConfig() Config {
	return Config{
		Security: StartTLS, Timeout: 5 * time.Minute, Queue: 5000, Senders: 2,
		Retries: []time.Duration{10 * time.Second, time.Minute, 5 * time.Minute, 30 * time.Minute, 2 * time.Hour},
		GiveUp:  5 * 24 * time.Hour, // RFC 5321, 4.5.4.1
	}
}

// Validate returns an error that names the first invalid setting.
func (c Config) Validate() error {
	if c.Server == "" {
		return nil
	}
	host, port, err := net.SplitHostPort(c.Server)
	if n, bad := strconv.ParseUint(port, 10, 16); err != nil || host == "" || bad != nil || n == 0 {
		return fmt.Errorf("server: %q is not host:port", c.Server)
	}
	switch c.Security {
	case StartTLS, TLS, Plain:
	default:
		return fmt.Errorf("security: must be starttls, tls or plain, not %q", c.Security)
	}
	if _, err := mail.ParseAddress(c.From); err != nil {
		return errors.New("from: must be a valid email address")
	}
	if c.Timeout <= 0 || c.Queue <= 0 || c.Senders <= 0 {
		return errors.New("timeout, queue and senders: must be positive")
	}
	for _, d := range c.Retries {
		if d <= 0 {
			return errors.New("retries: must be positive")
		}
	}
	if c.GiveUp < 0 {
		return errors.New("give_up: must not be negative")
	}
	return nil
}

// Sender returns From as a Contact, or the zero value if it is not a valid address.
func (c Config) Sender() persist.Contact {
	a, err := mail.ParseAddress(c.From)
	if err != nil {
		return persist.Contact{}
	}
	return persist.Contact{Name: a.Name, Mail: a.Address}
}

// retryDelay returns the delay before the next attempt for a mail of this age that has failed tries times. It
// returns false if the mail is to be dropped.
func (c Config) retryDelay(tries int, age time.Duration) (time.Duration, bool) {
	switch {
	case len(c.Retries) == 0:
		return 0, false
	case tries <= len(c.Retries):
		return c.Retries[tries-1], true
	}
	return c.Retries[len(c.Retries)-1], age < c.GiveUp
}

// Options holds a Mailer's optional dependencies.
type Options struct {
	Log *slog.Logger // nil: none
	// Budget limits the mails of each sender. May be nil.
	Budget *bridge.Quota
	// Cancellations replaces Budget for the mails with Mail.Cancels. May be nil.
	Cancellations *bridge.Quota
	// Dial connects to the server. If it is nil, TCP is used.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Roots holds the trusted CAs. If it is nil, those of the system are used.
	Roots *x509.CertPool
	// Attempted is called after each attempt to send a mail; attempts count from 1. May be nil.
	Attempted func(id string, attempt int, began time.Time, err error)
}

// Stats holds the metrics of a Mailer. Waiting is a gauge; the other fields are counters.
type Stats struct {
	Waiting  int64 // mails that are queued, being sent or awaiting a retry
	Sent     int64
	Retried  int64 // attempts after the first
	GivenUp  int64 // permanently rejected by the server, or out of retries
	Refused  int64 // not queued, because the queue was full or the address invalid
	Forsaken int64 // still leased when the Mailer was closed; left for the next one
}
