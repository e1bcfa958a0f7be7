// Package notify tells people outside what happens: it sends mail. It implements
// persist.Mailer on SMTP (RFC 5321). Mail waits in a store (persist.Mails), so that it
// outlives the process, and is tried for days.
//
// A Mailer owns a dispatcher and a few senders; Close ends them. What waits then is
// sent by the next process, or by another node.
package notify

import (
	"context"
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

// How the connection to the mail server is protected.
const (
	StartTLS = "starttls" // the connection is upgraded, or not used
	TLS      = "tls"      // from the beginning (RFC 8314)
	Plain    = "plain"    // not at all: for a server on this machine
)

// Config says where mail goes.
type Config struct {
	// Host and port of the mail server. Empty: there is none, and no mail.
	Server string
	// How the connection is protected. starttls: the connection is upgraded, or not used; tls: from the beginning; plain: not at all, for a server on this machine. One of: starttls, tls, plain.
	Security string
	// Who we are to the mail server. Empty: it does not ask.
	User string
	// The password of user.
	Password bridge.Secret
	// The address that mails come from, with or without a name.
	From string
	// The name that we greet the server with. Empty: the name of this machine.
	Hello string
	// How long the server may take for each of its answers. For the one to a whole mail it has twice as long.
	Timeout time.Duration
	// Mails that may wait. Further ones are refused.
	Queue int
	// Connections to the server at the same time.
	Senders int
	// When a mail that the server did not take is tried again; the last pause is repeated until give_up. None: it is given up at once.
	Retries []time.Duration
	// How long a mail is tried in all. 0: until the last of retries.
	GiveUp time.Duration
}

// DefaultConfig is what holds where nothing is said.
func DefaultConfig() Config {
	return Config{
		Security: StartTLS, Timeout: 5 * time.Minute, Queue: 5000, Senders: 2,
		Retries: []time.Duration{10 * time.Second, time.Minute, 5 * time.Minute, 30 * time.Minute, 2 * time.Hour},
		GiveUp:  5 * 24 * time.Hour, // RFC 5321, 4.5.4.1
	}
}

// Validate says which setting is wrong.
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
		return fmt.Errorf("security: %q is neither starttls nor tls nor plain", c.Security)
	}
	if _, err := mail.ParseAddress(c.From); err != nil {
		return errors.New("from: not an address")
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

// Sender is whom mails come from; nobody, if From is no address.
func (c Config) Sender() persist.Contact {
	a, err := mail.ParseAddress(c.From)
	if err != nil {
		return persist.Contact{}
	}
	return persist.Contact{Name: a.Name, Mail: a.Address}
}

// pause returns how long a mail waits that has failed so many times and is so old;
// false: it is given up.
func (c Config) pause(tries int, age time.Duration) (time.Duration, bool) {
	switch {
	case len(c.Retries) == 0:
		return 0, false
	case tries <= len(c.Retries):
		return c.Retries[tries-1], true
	}
	return c.Retries[len(c.Retries)-1], age < c.GiveUp
}

// Options is what a Mailer needs besides.
type Options struct {
	Log *slog.Logger // nil: none
	// Dial connects to the server; nil: over TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Attempted is called after each attempt to send a mail; attempts count from 1. May be nil.
	Attempted func(id string, attempt int, began time.Time, err error)
}

// Stats is what a Mailer has done. All fields but Waiting only rise.
type Stats struct {
	Waiting  int64 // mails: queued, being sent, or to be tried again
	Sent     int64
	Retried  int64 // attempts after the first
	GivenUp  int64 // the server refused them, or did not take them in time
	Refused  int64 // not queued: too many waited, or no address
	Forsaken int64 // were the Mailer's when it was closed, and wait for the next one
}
