package mail

import (
	"context"
	"slices"
	"strings"
	"time"

	"dragoman/bridge/persist"
)

// A backlog describes the unsent mails that an update of a whole meeting supersedes.
type backlog struct {
	uninvited map[string]bool         // the lowercase addresses that have not received their invitation
	preserves func(topic string) bool // see persist.Mail
}

// loadBacklog returns the zero backlog unless a notice is the update of a whole meeting.
func (s Sender) loadBacklog(ctx context.Context, n Notice) (b backlog, _ error) {
	tracking, ok := s.Env.Mail.(persist.Tracking)
	if !ok || n.Kind != Update || !n.Meeting.Series.IsZero() {
		return b, nil
	}
	addresses, err := tracking.ListUninvited(ctx, topicOf(n.Meeting))
	b.uninvited = map[string]bool{}
	for _, address := range addresses {
		b.uninvited[strings.ToLower(address)] = true
	}
	if err != nil || len(n.Meeting.Recurrence) == 0 {
		return b, err
	}
	// The text of an update does not name the cancelled, moved and restored dates, so their own mails are still news.
	exceptions, err := s.Env.Store.Meetings().Exceptions(ctx, n.Meeting.ID)
	b.preserves = n.matchChangedDays(exceptions)
	return b, err
}

// matchChangedDays returns a function that reports whether a topic is that of a date whose change still applies. It compares
// days, because an exception follows its series to another time of day.
func (n Notice) matchChangedDays(exceptions []persist.Meeting) func(topic string) bool {
	zone, prefix, days := zoneOf(n.Meeting.Starts), topicOf(n.Meeting), map[string]bool{}
	for _, x := range exceptions {
		if topicOf(x) != n.restoredTopic {
			days[x.Occurrence.In(zone).Format(time.DateOnly)] = true
		}
	}
	return func(topic string) bool {
		start, err := time.Parse(time.RFC3339, strings.TrimPrefix(topic, prefix))
		return err == nil && days[start.In(zone).Format(time.DateOnly)]
	}
}

// noticeFor returns the notice that a recipient's mail shows. An update that supersedes the invitation takes its place.
func (d *draft) noticeFor(address string) Notice {
	n := d.Notice
	if d.backlog.uninvited[strings.ToLower(address)] {
		n.Kind, n.restored = Invitation, persist.Moment{}
	}
	return n
}

// dropFalseRemovals deletes the withdrawal to an address that the same change invites as another attendee.
func (o *Outbox) dropFalseRemovals() {
	invited := map[[2]string]bool{}
	keyOf := func(m persist.Mail) [2]string { return [2]string{m.Topic, strings.ToLower(m.To.Mail)} }
	for _, m := range o.Mails {
		if !m.Cancels {
			invited[keyOf(m)] = true
		}
	}
	o.Mails = slices.DeleteFunc(o.Mails, func(m persist.Mail) bool { return m.Cancels && invited[keyOf(m)] })
}
