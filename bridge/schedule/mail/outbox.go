package mail

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mailed"
)

// mailTimeout is how long a response waits for the mail server. Slower deliveries continue afterwards.
const mailTimeout = 3 * time.Second

// ErrNoServer is the Outbox.MailError of a node without a mail server.
var ErrNoServer error = bridge.Errorf(bridge.Unavailable, "no mail server is configured (mail.server)").WithReason("refusal.noMailServer")

// An Outbox holds the mails about one change, and their failures.
type Outbox struct {
	Mails       []persist.Mail
	NotNotified []string // addresses
	MailError   error    // the first failure

	env     mailed.Env
	meeting persist.MeetingID
	staged  persist.StagedMails // nil unless Stage has queued Mails
}

// Stage queues the mails in the transaction of their change, if the mailer supports that.
func (o *Outbox) Stage(ctx context.Context) {
	if mailer, ok := o.env.Mail.(persist.Staging); ok && len(o.Mails) > 0 {
		o.staged = mailer.Stage(ctx, o.Mails)
	}
}

// Discard empties the Outbox after its transaction has failed.
func (o *Outbox) Discard() {
	if o.staged != nil {
		o.staged.Discard()
	}
	*o = Outbox{}
}

func (o *Outbox) post(ctx context.Context) []error {
	if o.staged != nil {
		return o.staged.Send(ctx)
	}
	return o.env.Mail.Post(ctx, o.Mails)
}

// Send starts the delivery of the mails, and waits briefly for the mail server.
func (o *Outbox) Send(ctx context.Context) {
	if len(o.Mails) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, mailTimeout)
	defer cancel()
	for i, err := range o.post(ctx) {
		if err != nil {
			o.addFailure(o.Mails[i].To.Mail, err)
		}
	}
}

// CountQueued returns the number of mails that Send has queued or delivered.
func (o *Outbox) CountQueued() (n int) {
	for _, m := range o.Mails {
		if !slices.Contains(o.NotNotified, m.To.Mail) {
			n++
		}
	}
	return n
}

// addFailure records that a recipient was not notified. The address is empty if it could not be read.
func (o *Outbox) addFailure(address string, err error) {
	if address != "" {
		o.NotNotified = append(o.NotNotified, address)
	}
	if o.MailError == nil {
		o.MailError = err
		// The cause may quote an address.
		o.env.Log.Warn("could not send mail about an event", "event", o.meeting, "reason", bridge.MessageOf(err))
	}
}
