package mail

import (
	"cmp"
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/persist"
)

// AttrLanguage is the attribute of a meeting that holds the language of its mails, such as "de". The lobby sets it.
const AttrLanguage = "lobby/language"

// AttrProfileLanguage is the attribute of an account that holds the language of its k3k profile.
const AttrProfileLanguage = "k3k/language"

// A language adds the wording of dates and repetitions to the catalogue. The zero value is English.
type language struct{ *catalog.Language }

// languageOf returns the language of a BCP 47 tag, or the site's.
func (s Sender) languageOf(tag string) language {
	return language{cmp.Or(s.Env.Catalog.Find(tag), s.Env.Catalog.Default())}
}

// findLanguage returns the language of a meeting, or else that of its creator's k3k profile. byLobby reports the former:
// the clients of asn and k3k have their own calendars. If the store fails, the language is the site's.
func (s Sender) findLanguage(ctx context.Context, m persist.Meeting) (_ language, byLobby bool) {
	if !m.Series.IsZero() {
		whole, _ := s.Env.Store.Meetings().Get(ctx, m.Series, persist.AccountID{})
		m = whole.Meeting
	}
	if tag := m.Attrs[AttrLanguage]; tag != "" {
		return s.languageOf(tag), true
	}
	creator, _ := s.Env.Store.Accounts().Get(ctx, m.Creator)
	return s.languageOf(creator.Attrs[AttrProfileLanguage]), false
}

func (l language) formatWeekday(day time.Weekday) string {
	return l.Text(bridge.NoticeKind("mail.weekday." + day.String()))
}

func (l language) formatDay(t time.Time) string {
	return l.formatWeekday(t.Weekday()) + ", " + t.Format(l.Text("mail.dateLayout"))
}

func (l language) formatMoment(m persist.Moment) string {
	t := m.At.In(zoneOf(m))
	return l.Text("mail.moment", "day", l.formatDay(t), "time", t.Format("15:04"), "zone", t.Location())
}
