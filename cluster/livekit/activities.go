package livekit

import (
	"time"

	"dragoman/bridge"
)

// takeActivityNotices returns the notices about the local room's poll and timer that a member has yet to get.
func (m *remoteMember) takeActivityNotices() (notices []bridge.Notice) {
	if !m.isInside() {
		return nil
	}
	was, is := m.noticedActivities, m.activities
	m.noticedActivities = is
	switch p, known := is.Poll, is.Poll.Continues(was.Poll); {
	case known && p.Over:
		notices = append(notices, p.Notice().AsRemote())
	case !known && p.IsRunning():
		notices = append(notices, bridge.JoinNotices(bridge.Sentences, p.Notice(), bridge.NewNotice(bridge.NoticePublicVote)).AsRemote())
	}
	if t := is.Timer; t.Continues(was.Timer) != t.IsRunning() {
		n := t.Notice()
		if t.IsRunning() && !t.Ends.IsZero() {
			n = bridge.JoinNotices(bridge.Sentences, n, bridge.NewNotice("notice.federation.timerEnds", "duration", describeDuration(time.Until(t.Ends))))
		}
		notices = append(notices, n.AsRemote())
	}
	return notices
}

// describeDuration returns a duration in minutes and seconds. Its English wording is the released one, such as "4m59s".
func describeDuration(d time.Duration) bridge.Notice {
	d = d.Round(time.Second)
	n := bridge.NewNotice("notice.federation.duration", "minutes", int(d.Minutes()), "seconds", int(d.Seconds())%60)
	n.Text = d.String()
	return n
}
