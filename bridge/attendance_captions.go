package bridge

import "context"

// This file lets "/captions on" outlast a reload.

// ReportCaptions is the command by which a session sets Attendance.CaptionsInChat. It requires no permission.
type ReportCaptions struct{ InChat bool }

func (c ReportCaptions) apply(r *room, m *member) error {
	r.attendances.each(func(a *Attendance, _ *member) {
		if a.CaptionsInChat != c.InChat && m.attendance.sharesRestrictions(a) {
			a.CaptionsInChat = c.InChat
			r.changes.markSoon()
		}
	})
	return nil
}

func (st *sessionState) setCaptionsInChat(ctx context.Context, on bool) {
	st.captionsInChat.Store(on)
	_ = st.link.Do(ctx, ReportCaptions{InChat: on}) // after a failure, the choice still applies to this session
}

func (a *Attendance) inheritCaptions(o earlier) {
	if o.CaptionsInChat && (o.match == samePerson || o.isNamesake(a)) {
		a.CaptionsInChat = true
	}
}

// topicCaptionsRestored replaces Snapshot.CaptionsInChat for a guest who is recognized only after joining.
const topicCaptionsRestored = "captions/restored"

func (r *room) restoreCaptions(m *member) {
	if m.attendance.CaptionsInChat {
		r.sendTo(m, Data{To: m.ID, Topic: topicCaptionsRestored})
	}
}

// takeRestoredCaptions applies the event of restoreCaptions, and returns false for any other.
func (st *sessionState) takeRestoredCaptions(e Event) bool {
	if d, _ := e.(Data); d.Topic != topicCaptionsRestored || !d.From.IsZero() {
		return false
	}
	st.captionsInChat.Store(true)
	return true
}
