package bridge

import "cmp"

// This file tells the other participants which connections belong to one person (DECISIONS.md 5).

// Person returns the value that the connections of one person share in a meeting; see PersonID.
func (p Participant) Person() ParticipantID { return cmp.Or(p.PersonID, p.ID) }

func (a *Attendance) person() ParticipantID { return cmp.Or(a.PersonID, a.Visitor.ID) }

// inheritPersonID sets the PersonID of a member that joins the main room. Private messages follow it, so it needs the
// evidence of a privilege. All participants see it, so it also needs the name by which they know the person.
func (m *member) inheritPersonID(past []earlier) {
	a := &m.attendance
	mayBeNamesake := m.IsRemote() && a.identity().account == "" // a pseudonym may stand for address and name
	for _, o := range past {
		reconnects := o.Visitor.ID == m.ID
		isNamed := m.Name != "" && o.hasName(m.Name)
		switch {
		case m.Kind.Hidden() || o.Kind.Hidden():
		case reconnects && o.match == samePerson:
			m.setPersonID(o.person())
			return
		case o.passesPrivilegesTo(a) && !o.withholds && isNamed && !mayBeNamesake:
			m.setPersonID(o.person())
		case reconnects && a.PersonID.IsZero(): // another user of the client has its ID
			m.setPersonID(NewParticipantID())
		}
	}
}

func (m *member) setPersonID(id ParticipantID) {
	if id == m.ID {
		id = ParticipantID{}
	}
	m.PersonID, m.attendance.PersonID = id, id
}
