package mail

import (
	"context"
	"strings"

	"dragoman/bridge/persist"
)

// Unsent holds the recipients of an account's invitations and updates that the mail server has not accepted yet, by topic.
type Unsent map[string][]string

// ListUnsent returns nothing if the mailer is nil or has no queue.
func ListUnsent(ctx context.Context, mailer persist.Mailer, sender persist.AccountID) (Unsent, error) {
	if tracking, ok := mailer.(persist.Tracking); ok {
		return tracking.ListQueued(ctx, sender)
	}
	return nil, nil
}

// Count returns the number of recipients that wait for a mail about a meeting or one of its dates. The organizer's copy does not count.
func (u Unsent) Count(m persist.Meeting) int {
	waiting := map[string]bool{}
	for topic, addresses := range u {
		if !strings.HasPrefix(topic, topicOf(m)) {
			continue
		}
		for _, address := range addresses {
			waiting[strings.ToLower(address)] = true
		}
	}
	delete(waiting, strings.ToLower(m.Organizer.Mail))
	return len(waiting)
}
