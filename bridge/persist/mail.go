package persist

import (
	"context"
	"time"
)

// Mail is a message to one person. Its texts may hold anything: a Mailer sees to it
// that none of them becomes a header of its own.
type Mail struct {
	To       Contact
	ReplyTo  Contact // without an address: nobody in particular
	Subject  string
	Text     string
	Calendar string    // an iCalendar object (RFC 5545); empty: none
	Method   string    // of that (RFC 5546): "REQUEST", "CANCEL"
	Sender   AccountID // who has caused it, and may have only a part of what waits; zero: the server
}

// A Mailer hands mail over to a mail server.
type Mailer interface {
	// Post takes mails and returns when all have been handed over or given up, or ctx
	// has ended; those that wait then are tried on. It returns an error for each
	// mail: nil for one that was handed over or waits. BadRequest: the address is
	// none. TooMany: too much mail waits already. Unavailable: the server does not
	// take the mail.
	Post(ctx context.Context, mails []Mail) []error
}

// An Addressed Mailer tells from whom its mail comes: where people answer to whom nobody
// else can be named.
type Addressed interface{ Address() Contact }

// A QueuedMail is a mail that waits to be handed over.
type QueuedMail struct {
	ID string // random. A mail program knows by it what it gets twice
	Mail
	Written time.Time
	Age     time.Duration // since then, by the clock of the store
	Tries   int           // that have failed
}

// Backlog is what waits, those included that are given to somebody.
type Backlog struct {
	Letters int
	Next    time.Duration // until the first one may be due that was not given. Without letters it says nothing
}

// Mails is where mail waits, for all nodes of a database. A letter is held by the
// node that sends it, for as long as that says so; then by whoever takes it. Times
// are counted by the store, since the clocks of nodes may be apart.
type Mails interface {
	// Put keeps letters, which the holder is about to send. TooMany, and none is kept:
	// more than most would wait, or more than a quarter of that of one Sender.
	Put(ctx context.Context, holder string, hold time.Duration, letters []QueuedMail, most int) error
	// Take gives the holder letters that are due and that nobody holds.
	Take(ctx context.Context, holder string, hold time.Duration, limit int) (due []QueuedMail, all Backlog, err error)
	// Hold keeps what the holder has for some time from now; 0: lets it go.
	Hold(ctx context.Context, holder string, hold time.Duration) error
	// Later notes that a letter was tried, and is due again after a pause.
	Later(ctx context.Context, id string, pause time.Duration) error
	// Drop forgets a letter.
	Drop(ctx context.Context, id string) error
}
