package bridge

import (
	"slices"
	"time"
)

// This file chooses the attendances that a room writes after each change. The others are only in its memory, so that the
// cost of a visit does not grow with the number of earlier visitors.

// recentAbsent is the number of the latest departures that are always written, so that they can be banned after a crash.
const recentAbsent = 20

// encodeAttendances returns the attendances for the store and the other nodes. A room that has ended writes all of them.
func (r *room) encodeAttendances() (all []Attendance) {
	older := len(r.attendances.absent) - recentAbsent
	if older <= 0 || r.over {
		return r.attendances.list()
	}
	named, recent := r.listNamedParticipants(), stampOf(time.Now().Add(-checkpointLife))
	r.attendances.each(func(a *Attendance, _ *member) {
		older--
		if older < 0 || named[a.Visitor.ID] || a.hasOwnState(recent) || r.affectsReturn(a) {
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
	latest := max(d.Consent, d.Role, d.Dropped, d.Microphone, d.Camera, d.ScreenAudio, d.ScreenVideo, d.Name)
	return !a.isPlain() || a.CaptionsInChat || d.SentBack != 0 || latest > recent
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
	scope, _ := r.banned.find(a.identity()) // see attendsApart
	return scope != notBanned
}
