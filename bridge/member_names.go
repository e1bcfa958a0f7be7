package bridge

import (
	"cmp"
	"strings"
)

// This file has the names that participants choose, and those that moderators give to guests.

func (c Rename) apply(r *room, m *member) error {
	if err := checkName(c.Name); err != nil {
		return err
	}
	a, name := &m.attendance, SingleLine(c.Name)
	repeatsOwn := a.Name != "" && name == a.Visitor.Name // some clients send their name with every status
	if m.Name == name || repeatsOwn && m.Name != "" {
		return nil
	}
	first := m.Name == ""
	if a.Name != "" && !a.hasName(name) {
		a.Name, a.Decided.Name = "", r.stamp()
	}
	if first && a.Visitor.Name != "" && !a.hasName(name) { // the client may have the ID of the browser's previous user
		m.setPersonID(NewParticipantID())
	}
	r.setName(m, cmp.Or(a.Name, name), m.actorID())
	r.recognizeByName(m, name, first)
	return nil
}

// hasName reports whether the person has chosen or was given a name.
func (a *Attendance) hasName(name string) bool {
	return strings.EqualFold(name, a.Visitor.Name) || a.Name != "" && strings.EqualFold(name, a.Name)
}

func (r *room) applyGivenName(m *member) {
	if name := m.attendance.Name; name != "" && name != m.Name {
		r.setName(m, name, ParticipantID{})
	}
}

func (r *room) setName(m *member, name string, by ParticipantID) {
	m.Name = name
	m.attendance.Stay.Name = ""
	r.announceChange(m, NameChanged, by)
}

// storeGivenName makes the name that a moderator has given to a guest part of its attendance.
func (r *room) storeGivenName(m, t *member) {
	if m.isService() || !t.attendance.isGuest() { // the credential decides again at the next join
		t.attendance.Stay.Name = t.Name
		r.changes.markSoon()
		return
	}
	t.attendance.Stay.Name = ""
	at := r.stamp()
	r.attendances.changePerson(t, (*Attendance).isPerson, func(a *Attendance, o *member) {
		a.Name, a.Decided.Name = t.Name, at
		if o != nil {
			r.applyGivenName(o)
		}
	})
}

// inheritName takes over the name that a moderator has given to the same person. Another user of its browser keeps its own.
func (a *Attendance) inheritName(o earlier) {
	isRecognized := o.match == samePerson || !a.Shared && o.hasName(a.Visitor.Name)
	if isRecognized && o.Decided.Name >= a.Decided.Name {
		a.Name, a.Decided.Name = o.Name, o.Decided.Name
	}
	if isRecognized && o.Name != "" && o.Name == a.Visitor.Name { // the client may send its own name again later
		a.Visitor.Name = o.Visitor.Name
	}
}
