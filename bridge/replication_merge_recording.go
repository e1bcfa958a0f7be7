package bridge

import (
	"slices"
	"time"
)

// This file merges the recording of two copies of a room. A copy that only loses its recorders decides nothing, because
// the recording may continue in the other copy.

// RecordingDecisions records when a room's recording has started and ended. The JSON form is the stored form.
type RecordingDecisions struct {
	Started Stamp `json:"started,omitempty"` // a recorder has sent Record
	Ended   Stamp `json:"ended,omitempty"`   // the consent in a copy that lacks this stamp was for an earlier recording
	Stopped Stamp `json:"stopped,omitempty"` // by a moderator; the recording services that joined until then are over
	// Lapsed is when this copy's recording stopped without a decision. It is not merged, and becomes Ended when the next
	// recording starts.
	Lapsed Stamp `json:"lapsed,omitempty"`
}

// isOver reports whether no recorder has started since the last recording has ended.
func (d RecordingDecisions) isOver() bool { return d.Ended > d.Started }

// hasStopped reports whether m is a recording service that a moderator has stopped.
func (d RecordingDecisions) hasStopped(m *member) bool {
	return m.isRecordingService() && d.Stopped.covers(m.Joined)
}

// endRecording stops the recording in all copies of the room.
func (r *room) endRecording(by ParticipantID) {
	if r.recording {
		r.stopRecording(by)
		r.decided.Recording.Ended, r.decided.Recording.Lapsed = r.stamp(), 0
	}
}

// stampRecordingStart precedes addRecorder for a command. A lapsed recording can then no longer return, and neither can
// the consent that another copy still has for it.
func (r *room) stampRecordingStart() {
	d := &r.decided.Recording
	if d.Ended.advance(d.Lapsed) {
		r.resetConsentIf(func(a *Attendance) bool { return a.Decided.Consent < d.Lapsed })
	}
	d.Started = r.stamp()
}

// mergeRecording applies the end of a recording in another copy. It returns that copy's attendances, without the consent
// to a recording that has ended in this one.
func (r *room) mergeRecording(c Checkpoint) []Attendance {
	d, other := &r.decided.Recording, c.Decided.Recording
	if other.Ended < d.Ended {
		return r.dropEndedConsent(c.Attendances)
	}
	d.Started.advance(other.Started)
	d.Stopped.advance(other.Stopped)
	if !d.Ended.advance(other.Ended) || !d.Ended.covers(r.created) {
		return c.Attendances
	}
	valid := listConsenting(c.Attendances)
	r.resetConsentIf(func(a *Attendance) bool { return !valid[a.Visitor.ID] })
	for _, m := range slices.Clone(r.recorders) {
		if d.hasStopped(m) {
			r.applyRemoval(m, Removal{ID: m.ID})
		}
	}
	if d.isOver() && len(r.recorders) == 0 {
		r.stopRecording(ParticipantID{})
	}
	return c.Attendances
}

func listConsenting(all []Attendance) map[ParticipantID]bool {
	ids := map[ParticipantID]bool{}
	for i := range all {
		if all[i].Consent == ConsentYes {
			ids[all[i].Visitor.ID] = true
		}
	}
	return ids
}

// dropEndedConsent returns the attendances of a copy that has missed the end of a recording, without their consent. This
// copy's consent stays, because it is for a later recording.
func (r *room) dropEndedConsent(others []Attendance) []Attendance {
	others = slices.Clone(others)
	valid := listConsenting(r.attendances.list())
	for i := range others {
		if a := &others[i]; a.Consent == ConsentYes && !valid[a.Visitor.ID] {
			a.Consent = ConsentUnknown
		}
	}
	return others
}

// dropClaimedConsent is dropEndedConsent for the members of a state and for claims. The state may be nil.
func (r *room) dropClaimedConsent(claims []Claim, was *State) ([]Claim, *State) {
	if was == nil || was.Settings.Decided.Recording.Ended >= r.decided.Recording.Ended {
		return claims, was
	}
	valid := listConsenting(r.attendances.list())
	drop := func(p *Participant) {
		if p.Consent == ConsentYes && !valid[p.ID] {
			p.Consent = ConsentUnknown
		}
	}
	claims, was = slices.Clone(claims), new(*was)
	was.Members = slices.Clone(was.Members)
	for i := range claims {
		drop(&claims[i].Member.Participant)
	}
	for i := range was.Members {
		drop(&was.Members[i].Participant)
	}
	return claims, was
}

// adoptRecording continues the recording of a copy that was handed over, until its recorders are claimed. The clients
// of that copy would otherwise see the recording stop and start.
func (r *room) adoptRecording(s State) {
	d := r.decided.Recording
	records := func(m Member) bool { return m.Records && !d.hasStopped(Claim{Member: m}.preview()) }
	isCurrent := s.Room.Recording && s.Settings.Decided.Recording.Ended >= d.Ended
	if len(r.recorders) == 0 && (isCurrent || slices.ContainsFunc(s.Members, records)) {
		r.startRecording(ParticipantID{})
		r.expectRecorders(time.Now())
	}
}
