package bridge

import "time"

// Vacancy carries the timeouts of an empty meeting across a restart or a handover. It is zero while a participant is inside, or
// was disconnected by the server. The JSON form is the stored form.
type Vacancy struct {
	MeetingEnds time.Time `json:"meeting_ends"`
	RoomEnds    time.Time `json:"room_ends,omitzero"` // zero while a waiting or hidden client keeps the room open
	// Lost means that the last participant has lost its connection, perhaps because the node's host was shutting down.
	// The time until the node starts again then does not count.
	Lost bool `json:"lost,omitempty"`
}

func (v Vacancy) hasEndedRoom() bool {
	return !v.Lost && !v.RoomEnds.IsZero() && !time.Now().Before(v.RoomEnds)
}

// skipOutage postpones the timeouts by the time in which no client could return.
func (v *Vacancy) skipOutage(outage time.Duration) {
	if v.Lost && outage > 0 {
		v.MeetingEnds = v.MeetingEnds.Add(outage)
	}
}

// vacancyCause records how the participants of a meeting have left.
type vacancyCause struct {
	vacant    bool      // deadlines.absent is the usual timeout
	lost      bool      // see Vacancy.Lost
	displaced time.Time // when the server has last disconnected a participant
}

// noteVacancy runs when a member that occupies the room has left it or, if waited is set, the waiting room.
func (r *room) noteVacancy(left *member, waited bool, why Reason) {
	c := &r.vacancy
	if left.isDisplaced(why) && !waited {
		c.displaced = time.Now()
	}
	lost := why != ByWish && why != ByModerator
	c.lost = lost || waited && c.lost
	if !waited {
		c.vacant = time.Since(c.displaced) > rejoinTime
	}
}

func (r *room) encodeVacancy() Vacancy {
	if !r.vacancy.vacant || r.deadlines.absent.IsZero() {
		return Vacancy{}
	}
	v := Vacancy{MeetingEnds: r.deadlines.absent, Lost: r.vacancy.lost}
	if !r.spec.Keep && takeCensus(r.members.order).Hidden == 0 {
		v.RoomEnds = r.deadlines.empty
	}
	return v
}

// decodeVacancy starts the timeout of a meeting whose room has no members yet.
func (r *room) decodeVacancy(v Vacancy) {
	if v.MeetingEnds.IsZero() {
		r.awaitReturn(rejoinTime)
		return
	}
	r.deadlines.absent, r.vacancy = v.MeetingEnds, vacancyCause{vacant: true, lost: v.Lost}
	r.heldOpen = true // the new instance of the room can outlast the meeting
}

// expireVacancy ends a meeting whose timeout has passed while its room did not run.
func (r *room) expireVacancy() {
	if ends := r.encodeVacancy().MeetingEnds; !ends.IsZero() && !time.Now().Before(ends) {
		r.expireMeeting(time.Now())
	}
}
