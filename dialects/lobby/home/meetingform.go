package home

import (
	"cmp"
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
	About    string    `json:"about"`
	Starts   time.Time `json:"starts,omitzero"` // zero unless hasPlainTimes
	Ends     time.Time `json:"ends,omitzero"`
	Zone     string    `json:"zone,omitempty"`
	Invitees []string  `json:"invitees,omitempty"` // mail addresses
	Sequence int       `json:"sequence"`           // of the version that the user has edited
}

// hasPlainTimes reports whether the page can edit the times of a meeting. Only k3k creates other meetings.
func hasPlainTimes(m persist.Meeting) bool { return !m.Timeless && !m.AllDay && len(m.Recurrence) == 0 }

// formOf returns the form of a meeting; see listAddresses.
func formOf(m persist.Meeting, addresses []string) meetingForm {
	f := meetingForm{roomForm: roomForm{m.Title, m.Room.Spec.WaitingRoom}, About: m.About, Sequence: m.Sequence}
	f.Invitees = slices.DeleteFunc(addresses, func(a string) bool { return a == "" })
	if hasPlainTimes(m) {
		f.Starts, f.Ends = m.Starts.At, m.Ends.At
	}
	return f
}

// applyTo validates the form and changes a meeting; see listAddresses.
func (f meetingForm) applyTo(m *persist.Meeting, addresses []string) error {
	if len(f.About) > bridge.MaxAbout {
		return bridge.Errorf(bridge.BadRequest, "the description must have at most %d bytes", bridge.MaxAbout)
	}
	err := cmp.Or(f.roomForm.applyTo(&m.Room), f.setTimes(m), f.setAttendees(m, addresses))
	m.Title, m.About, m.Room.Spec.About = m.Room.Spec.Title, f.About, f.About
	return err
}

func (f meetingForm) setTimes(m *persist.Meeting) error {
	switch {
	case !hasPlainTimes(*m) && !f.Starts.IsZero():
		return bridge.Errorf(bridge.BadRequest, "cannot change the times of this meeting: use the application that has scheduled it")
	case !hasPlainTimes(*m), !f.Starts.IsZero() && f.Starts.Equal(m.Starts.At) && f.Ends.Equal(m.Ends.At):
		return nil
	case f.Starts.Year() < firstYear || f.Ends.Year() > lastYear:
		return bridge.Errorf(bridge.BadRequest, "the year must be between %d and %d", firstYear, lastYear)
	case !f.Ends.After(f.Starts) || f.Ends.Before(time.Now()):
		return bridge.Errorf(bridge.BadRequest, "the meeting must end after its start, and in the future")
	}
	if _, err := series.Zone(f.Zone); err != nil {
		f.Zone = "" // the zone is the browser's, and only formats the times in mails
	}
	m.Starts, m.Ends = persist.Moment{At: f.Starts.UTC(), Zone: f.Zone}, persist.Moment{At: f.Ends.UTC(), Zone: f.Zone}
	return nil
}

// setAttendees preserves the attendees that remain, and those that the form cannot show.
func (f meetingForm) setAttendees(m *persist.Meeting, addresses []string) error {
	wanted, present := map[string]bool{"": true}, map[string]bool{}
	for _, address := range f.Invitees {
		if !mail.IsAddress(address) {
			return bridge.Errorf(bridge.BadRequest, "%.80q is not a mail address", address)
		}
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
		return bridge.Errorf(bridge.BadRequest, "a meeting can have at most %d invitees", persist.MaxAttendees)
	}
	return nil
}
