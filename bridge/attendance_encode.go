package bridge

import (
	"slices"
	"time"
)

// This file chooses the attendances that a room writes after each change. The others are only in its memory, so that the
// cost of a visit does not grow with the number of earlier visitors.

// recentAbsent is the number of the latest departures that are always written, so that they can be banned after a crash.
const recentAbsent = 20

// peakSize is the largest size of a meeting in about the last hour. So many participants may be taking a break together.
type peakSize struct {
	size int
	at   time.Time // when the meeting last had at least half of that size
}

func (p *peakSize) record(size int) {
	if time.Since(p.at) > checkpointLife {
		p.size = 0
	}
	if 2*size >= p.size {
		p.size, p.at = max(p.size, size), time.Now()
	}
}

// encodeAttendances returns the attendances for the store and the other nodes. A room that has ended writes all of them.
func (r *room) encodeAttendances() (all []Attendance) {
	older := len(r.attendances.absent) - recentAbsent
	if older <= 0 || r.over {
		return r.attendances.list()
	}
	named, recent := r.listNamedParticipants(), stampOf(time.Now().Add(-checkpointLife))
	r.attendances.each(func(a *Attendance, _ *member) {
		older--
		takesBreak := older < r.attendances.peak.size && a.Absence.Since > recent && a.continuesStay()
		mayBeReadmitted := older < r.attendances.peak.size && a.hasRecentDeparture()
		if older < 0 || takesBreak || mayBeReadmitted || named[a.Visitor.ID] || a.hasOwnState(recent) || r.affectsReturn(a) {
			all = append(all, *a)
		}
	})
	return all
}

// listNamedParticipants returns the participants to which other state of the meeting refers by ID.
func (r *room) listNamedParticipants() map[ParticipantID]bool {
	named := map[ParticipantID]bool{}
	for id := range r.breakouts.orZero().Assigned {
		named[id] = true
	}
	for _, v := range r.lock.rejoining {
		named[v.ID] = true
	}
	for _, k := range r.decided.Removals {
		named[k.ID] = true
	}
	if rule := r.current.Microphones.Value; rule != nil {
		for _, id := range append(slices.Clip(rule.Allowed), rule.By) {
			named[id] = true
		}
	}
	if t := r.current.Timer.Value; t.IsRunning() {
		for id := range t.Ready {
			named[id] = true
		}
	}
	return named
}

// hasOwnState reports whether a decision or a preference applies to the person. A lifted decision counts if it is later than
// recent, because another copy of the room may still apply it.
func (a *Attendance) hasOwnState(recent Stamp) bool {
	d := &a.Decided
	latest := max(d.SentBack, d.Role, d.Dropped, d.Microphone, d.Camera, d.ScreenAudio, d.ScreenVideo, d.Name)
	return !a.isPlain() || a.CaptionsInChat && a.Absence.Since > recent || latest > recent
}

// continuesStay reports whether a returning person gets more than a newcomer: the use of a grant that has expired
// meanwhile, the chat of its earlier stay, its consent, or its Stay.
func (a *Attendance) continuesStay() bool {
	return a.Grant != "" || a.Chat != ChatLimit{} || a.Decided.Consent != 0 || a.mayReconnect()
}

// affectsReturn reports whether an absent person would lose its vote or its access without the attendance.
func (r *room) affectsReturn(a *Attendance) bool {
	_, hasVoted := r.ballots.byVoter[a.voter()]
	needsAdmission := r.spec.WaitingRoom || r.lock.on || a.Grant != "" || a.Decided.Admitted != 0
	if hasVoted || a.Admitted && needsAdmission {
		return true
	}
	if len(r.banned) == 0 {
		return false
	}
	who := a.identity()
	if who.asGuest { // covers the results of banList.find, which reads the whole list
		who.account = ""
	}
	scope, _ := r.banned.findByBestEvidence(who) // see attendsApart
	return scope != notBanned
}
