package schedule_test

import (
	"context"
	"database/sql"
	"net"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/bridge/schedule"
)

// The mail server is down, so the mails stay in the queue.
func TestMailIsStoredWithItsChange(t *testing.T) {
	onSite(t, func(s *site) {
		mailer := notify.New(notify.DefaultConfig(), s.db.Mails(), notify.Options{
			Dial: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed },
		})
		defer mailer.Close()
		s.env.Mail = mailer
		s.Service = schedule.New(s.env)
		raw, err := sql.Open("sqlite", strings.TrimPrefix(s.url, "sqlite:"))
		hasCode(s.t, 0, err)
		defer raw.Close()
		m := s.create(0, invitee("ben"))

		_, err = raw.Exec(`CREATE TRIGGER outage BEFORE INSERT ON letters BEGIN SELECT RAISE(FAIL, 'outage'); END`)
		hasCode(s.t, 0, err)
		s.create(bridge.Internal, invitee("ben"))
		s.change(bridge.Internal, m, rename)
		_, err = s.Cancel(s.ctx, s.ann, m, "")
		hasCode(s.t, bridge.Internal, err)
		s.expect("the title", s.reload(m).Title, m.Title)

		_, err = raw.Exec(`DROP TRIGGER outage`)
		hasCode(s.t, 0, err)
		s.cancel(m)
		var subjects string
		hasCode(s.t, 0, raw.QueryRow(`SELECT GROUP_CONCAT(body ->> 'subject') FROM mails`).Scan(&subjects))
		s.expect("the queue", subjects, "Cancelled: Review")
	})
}
