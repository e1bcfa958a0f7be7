package persist

import (
	"context"
	"net/netip"
	"time"
)

// Mail is an email to one recipient. Its fields may contain any text; the Mailer prevents header injection.
type Mail struct {
	To       Contact
	ReplyTo  Contact // ignored if it has no address
	Subject  string
	Text     string
	Calendar string     // an iCalendar object (RFC 5545); empty: none
	Method   string     // the calendar's method (RFC 5546): "REQUEST", "CANCEL"
	Sender   AccountID  // the account that caused the mail, for its share of the queue; zero: the server
	Remote   netip.Addr // the address of Sender's client, for its budget; not stored
	Cancels  bool       // withdraws an invitation, and is accepted even if other mail is refused
	// Topic is "MEETING/" or "MEETING/DATE", or empty. A recipient gets the mails about a meeting in order. A mail supersedes
	// the recipient's queued mails whose Topic starts with its own, which are then not sent.
	Topic     string
	Preserves func(topic string) bool // reports the topics that the mail does not supersede; may be nil; not stored
	Restores  string                  // the topic of a date that the mail announces as restored; a mail that preserves it preserves this mail
	Update    bool                    // the mail presumes an earlier invitation
}

// A Mailer delivers mail to an SMTP server.
type Mailer interface {
	// Post queues mails and returns when all are delivered or dropped, or when ctx is done. Mails that are still
	// queued are retried in the background. It does not wait for a mail that follows a queued one; see Mail.Topic.
	// It returns one error per mail: nil if the mail was delivered or is
	// queued, BadRequest for an invalid address, TooMany if the queue is full or the sender's budget is used, and
	// Unavailable if the server did not accept it. The mails count against the budget of the first one's sender.
	Post(ctx context.Context, mails []Mail) []error
}

// A Staging Mailer can queue mails in the transaction of their change.
type Staging interface {
	// Stage is the first half of Post, for the context of Store.Atomically. Call one method of the result.
	Stage(ctx context.Context, mails []Mail) StagedMails
}

// StagedMails are mails whose transaction has yet to end.
type StagedMails interface {
	// Send is the second half of Post, after the commit. Without it, the mails are sent when their lease expires.
	Send(ctx context.Context) []error
	// Discard refunds the budget after a rollback.
	Discard()
}

// An Addressed Mailer reports its sender address, which is the fallback address for replies.
type Addressed interface{ Address() Contact }

// A Budgeted Mailer limits the mail of each account and address.
type Budgeted interface {
	// CheckBudget returns TooMany if Post would refuse the sender's next mails.
	CheckBudget(sender AccountID, remote netip.Addr) error
}

// A Tracking Mailer reports the invitations that the mail server has not accepted.
type Tracking interface {
	// ListUnsent returns a sender's queued and failed mails that have a Topic. It omits cancellations.
	ListUnsent(ctx context.Context, sender AccountID) ([]UnsentMail, error)
	// ListUninvited returns the recipients of the queued and failed invitations with a Topic. It omits updates.
	ListUninvited(ctx context.Context, topic string) ([]string, error)
}

// An UnsentMail is an invitation that the mail server has not accepted.
type UnsentMail struct {
	Topic  string
	To     string // the recipient's address
	Failed bool   // no further attempt follows
}

// A QueuedMail is a mail that awaits delivery.
type QueuedMail struct {
	ID string // random; mail clients use it to detect duplicates
	Mail
	Written time.Time
	Age     time.Duration // time since Written, by the store's clock
	Tries   int           // failed attempts
}

// Backlog describes the whole queue, including leased mails.
type Backlog struct {
	Letters int
	Next    time.Duration // time until the next mail may be due; meaningless if Letters is 0
}

// Mails is the mail queue that all nodes of a database share. The node that sends a mail holds a lease on it and
// renews it. After the lease expires, any node may take the mail. The store measures all times, because the clocks
// of nodes may differ.
type Mails interface {
	Tracking
	// Put queues mails and leases them to holder. It returns TooMany and queues none if the queue would exceed
	// most mails, or if one Sender would exceed a quarter of that.
	Put(ctx context.Context, holder string, hold time.Duration, letters []QueuedMail, most int) error
	// Take leases mails to holder that are due and not leased.
	Take(ctx context.Context, holder string, hold time.Duration, limit int) (due []QueuedMail, all Backlog, err error)
	// Hold renews the holder's leases for the given time from now; 0 releases them.
	Hold(ctx context.Context, holder string, hold time.Duration) error
	// Later records a failed attempt and schedules the mail's retry after pause.
	Later(ctx context.Context, id string, pause time.Duration) error
	// PrepareSend reports whether the holder may send a mail now. Otherwise it ends the lease: the mail has left the queue,
	// or it waits for an earlier one and becomes due after that.
	PrepareSend(ctx context.Context, id string) (bool, error)
	// Fail removes a mail from the queue. ListUnsent reports an invitation for keep, unless a later mail with its Topic is
	// queued for the recipient, before or afterwards. Beyond most failed invitations, Fail is like Drop.
	Fail(ctx context.Context, id string, keep time.Duration, most int) error
	// Drop deletes a mail from the queue.
	Drop(ctx context.Context, id string) error
}
