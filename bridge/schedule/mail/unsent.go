package mail

import (
	"context"
	"slices"
	"strings"

	"dragoman/bridge/persist"
)

// Unsent holds an account's invitations and updates that the mail server has not accepted.
type Unsent []persist.UnsentMail

// ListUnsent returns nothing if the mailer is nil or has no queue.
func ListUnsent(ctx context.Context, mailer persist.Mailer, sender persist.AccountID) (Unsent, error) {
	if tracking, ok := mailer.(persist.Tracking); ok {
		return tracking.ListUnsent(ctx, sender)
	}
	return nil, nil
}

// ListQueued returns the recipients that wait for a mail about a meeting or one of its dates, without the organizer.
func (u Unsent) ListQueued(m persist.Meeting) []string { return u.listRecipients(m, false) }

// ListFailed is like ListQueued, for the mails that get no further attempt.
func (u Unsent) ListFailed(m persist.Meeting) []string { return u.listRecipients(m, true) }

func (u Unsent) listRecipients(m persist.Meeting, failed bool) (addresses []string) {
	topic := topicOf(m)
	for _, mail := range u {
		isInvitee := !strings.EqualFold(mail.To, m.Organizer.Mail)
		if mail.Failed == failed && isInvitee && strings.HasPrefix(mail.Topic, topic) {
			addresses = append(addresses, strings.ToLower(mail.To))
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}
