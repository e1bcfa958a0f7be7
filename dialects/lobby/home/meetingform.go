package home

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/bridge/schedule/series"
)

// The years that k3k and asn can represent.
const firstYear, lastYear = 1000, 9000

// meetingForm holds the fields of a meeting that the page edits. A change preserves all others.
type meetingForm struct {
	roomForm
	About    string      `json:"about"`
	Starts   time.Time   `json:"starts,omitzero"` // zero unless hasPlainTimes
	Ends     time.Time   `json:"ends,omitzero"`
	Zone     string      `json:"zone,omitempty"`
	Repeat   *repetition `json:"repeat,omitempty"`   // nil: unchanged, with Until
	Until    string      `json:"until,omitempty"`    // the last day of a series, in Zone; empty: none
	Invitees []string    `json:"invitees,omitempty"` // mail addresses
	Sequence int         `json:"sequence"`           // of the version that the user has edited
	// KeepsDates refuses a change that would discard cancelled or moved dates, so that the page can ask first.
	KeepsDates bool `json:"keeps_dates,omitempty"`
}

// hasPlainTimes reports whether the page can edit the times of a meeting. Only k3k creates other meetings.
func hasPlainTimes(m persist.Meeting) bool {
	repeat, _ := repetitionOf(m)
	knownRule := repeat != once || len(m.Recurrence) == 0
	return !m.Timeless && !m.AllDay && knownRule
}

// formOf returns the form of a meeting; see listAddresses.
func formOf(m persist.Meeting, addresses []string) meetingForm {
	f := meetingForm{roomForm: roomForm{Title: m.Title, WaitingRoom: m.Room.Spec.WaitingRoom}, About: m.About, Sequence: m.Sequence}
	f.Invitees = slices.DeleteFunc(addresses, func(a string) bool { return a == "" })
	if hasPlainTimes(m) {
		repeat, until := repetitionOf(m)
		f.Starts, f.Ends, f.Zone = m.Starts.At, m.Ends.At, m.Starts.Zone
		f.Repeat, f.Until = &repeat, until
	}
	return f
}

// applyTo validates the form and changes a meeting; see listAddresses.
func (f meetingForm) applyTo(m *persist.Meeting, addresses []string) error {
	if len(f.About) > bridge.MaxAbout {
		return bridge.Errorf(bridge.BadRequest, "the description must have at most %d bytes", bridge.MaxAbout).WithReason("refusal.aboutLength")
	}
	err := cmp.Or(f.roomForm.applyTo(&m.Room), f.setTimes(m), f.setAttendees(m, addresses))
	m.Title, m.About, m.Room.Spec.About = m.Room.Spec.Title, f.About, f.About
	f.setLanguage(m)
	return err
}

func (f meetingForm) setLanguage(m *persist.Meeting) {
	attrs := map[string]string{}
	maps.Copy(attrs, m.Attrs)
	attrs[mail.AttrLanguage] = cmp.Or(f.Language, attrs[mail.AttrLanguage], "en")
	m.Attrs = attrs
}

func (f meetingForm) setTimes(m *persist.Meeting) error {
	was := formOf(*m, nil)
	if f.Repeat == nil {
		f.Repeat, f.Until = was.Repeat, was.Until
	}
	switch plain := hasPlainTimes(*m); {
	case f.Starts.IsZero() && (!plain || len(m.Recurrence) > 0):
		return nil
	case !plain:
		return bridge.Errorf(bridge.BadRequest, "cannot change the times of this meeting: use the application that has scheduled it").
			WithReason("refusal.fixedTimes")
	case f.Starts.IsZero() || !f.Starts.Equal(was.Starts) || !f.Ends.Equal(was.Ends):
	case *f.Repeat == *was.Repeat && f.Until == was.Until:
		return nil
	case *was.Repeat != once:
		f.Zone = was.Zone // a host who travels must not shift the dates
	}
	return f.replaceTimes(m)
}

func (f meetingForm) replaceTimes(m *persist.Meeting) error {
	if err := checkPeriod(f.Starts, f.Ends, *f.Repeat == once); err != nil {
		return err
	}
	zone, err := series.Zone(f.Zone)
	if err != nil && *f.Repeat != once {
		return bridge.Errorf(bridge.BadRequest, "cannot repeat the meeting: %v", err).WithReason("refusal.zone", "zone", bridge.Truncate(f.Zone, 64))
	}
	if err != nil {
		zone, f.Zone = time.UTC, "" // the zone is the browser's, and only formats the times in mails
	}
	m.Starts, m.Ends = persist.Moment{At: f.Starts.UTC(), Zone: f.Zone}, persist.Moment{At: f.Ends.UTC(), Zone: f.Zone}
	if m.Recurrence, err = f.Repeat.patterns(f.Starts.In(zone), f.Until); err != nil {
		return err
	}
	return moveToFirstDate(m)
}

// checkPeriod validates the times of a meeting or a date. Only the first date of a series need not be upcoming.
func checkPeriod(starts, ends time.Time, upcoming bool) error {
	switch {
	case starts.Year() < firstYear || ends.Year() > lastYear:
		return bridge.Errorf(bridge.BadRequest, "the year must be between %d and %d", firstYear, lastYear).
			WithReason("refusal.year", "first", firstYear, "last", lastYear)
	case !ends.After(starts), upcoming && ends.Before(time.Now()):
		return errPeriod()
	}
	return nil
}

func errPeriod() error {
	return bridge.Errorf(bridge.BadRequest, "the meeting must end after its start, and in the future").WithReason("refusal.period")
}

// setAttendees preserves the attendees that remain, and those that the form cannot show.
func (f meetingForm) setAttendees(m *persist.Meeting, addresses []string) error {
	if err := checkAddresses(f.Invitees); err != nil {
		return err
	}
	addresses = f.setCoHosts(m, addresses)
	wanted, present := map[string]bool{"": true}, map[string]bool{}
	for _, address := range slices.Concat(f.Invitees, f.CoHosts) {
		wanted[strings.ToLower(address)] = true
	}
	var all []persist.Attendee
	for i, a := range m.Attendees {
		if key := strings.ToLower(addresses[i]); wanted[key] {
			all, present[key] = append(all, a), true
		}
	}
	for _, address := range f.Invitees {
		if key := strings.ToLower(address); !present[key] {
			all, present[key] = append(all, persist.Attendee{Contact: persist.Contact{Mail: address}, Invitation: persist.NewInvitation()}), true
		}
	}
	if m.Attendees = all; len(all) > persist.MaxAttendees {
		return bridge.Errorf(bridge.BadRequest, "a meeting can have at most %d invitees", persist.MaxAttendees).
			WithReason("refusal.inviteeLimit", "limit", persist.MaxAttendees)
	}
	return nil
}
