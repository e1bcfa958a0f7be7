package bridge

import (
	"slices"
	"time"
)

// This file merges the recording of two copies of a room. A copy that only loses its recorders decides nothing, because
// the recording may continue in the other copy.

// RecordingDecisions records when a room's recording has started and ended. The JSON form is the stored form.
type RecordingDecisions struct {
	Started Stamp `json:"started,omitempty"` // a recorder was added, other than by a claim
	Ended   Stamp `json:"ended,omitempty"`   // the consent in a copy that lacks this stamp was for an earlier recording
	Stopped Stamp `json:"stopped,omitempty"` // by a moderator; the recording services that joined until then are over
	// Lapsed is when this copy's recording stopped without a decision. It is not merged, and becomes Ended when the next
	// recording starts, or when a merge shows that no copy has continued the recording.
	Lapsed Stamp `json:"lapsed,omitempty"`
	// FilesStopped and StreamsStopped are Stopped for a room in which the other product has continued.
	FilesStopped   Stamp `json:"files_stopped,omitempty"`
	StreamsStopped Stamp `json:"streams_stopped,omitempty"`
}

// isOver reports whether no recorder has started since the last recording has ended.
func (d RecordingDecisions) isOver() bool { return d.Ended > d.Started }

// hasStopped reports whether m is a recording service that a moderator has stopped.
func (d RecordingDecisions) hasStopped(m *member) bool {
	if !m.isRecordingService() {
		return false
	}
	stopped := d.Stopped
	if m.products()&files != 0 {
		stopped.advance(d.FilesStopped)
	}
	if m.products()&streams != 0 {
		stopped.advance(d.StreamsStopped)
	}
	return stopped.covers(m.Joined)
}

// stopDelay is how long a moderator's Record may follow the end of the recorders that the moderator has stopped.
const stopDelay = time.Minute

// awaitsStop reports whether a recording has just ended, so that a moderator's stop still applies to its successors.
func (d RecordingDecisions) awaitsStop(now time.Time) bool {
	return d.isOver() && d.Ended > d.Stopped && d.Ended.covers(now.Add(-stopDelay))
}

// outlasts reports whether the recording continues despite a later end in another copy. That copy has only ended the
// recorders that it knew, unless a moderator has stopped them all.
func (d RecordingDecisions) outlasts(other RecordingDecisions) bool {
	return other.Ended > d.Ended && other.Started < d.Started && other.Stopped <= d.Stopped && !d.isOver()
}

// hasLapsedSince reports whether the recording has lapsed, and has had every recorder that another copy knows.
func (d RecordingDecisions) hasLapsedSince(other RecordingDecisions) bool {
	return d.Lapsed > d.Ended && d.Started >= other.Started
}

// endRecording stops the recording in all copies of the room, except those in which it outlasts the end.
func (r *room) endRecording(by ParticipantID) {
	if !r.recording {
		return
	}
	r.supersedeConsent()
	r.stopRecording(by)
	r.decided.Recording.Ended, r.decided.Recording.Lapsed = r.stamp(), 0
}

// supersedeConsent makes the next resetConsent supersede the members' answers in every copy, and no later ones.
func (r *room) supersedeConsent() {
	for _, m := range r.members.order {
		if m.Consent == ConsentYes && !m.expected && !m.nodeLost() {
			m.attendance.Decided.Consent++
		}
	}
}

// endLapsedRecording makes a lapse final. The recording can then no longer return, and neither can the consent that
// another copy still has for it.
func (r *room) endLapsedRecording() {
	d := &r.decided.Recording
	if d.Ended.advance(d.Lapsed) {
		r.resetConsentIf(func(a *Attendance) bool { return a.Decided.Consent < d.Lapsed })
	}
}

// stampRecordingStart precedes addRecorder for a command or a join.
func (r *room) stampRecordingStart() {
	r.endLapsedRecording()
	r.decided.Recording.Started = r.stamp()
}

// endAbandonedRecording ends a lapsed recording for which a copy that was handed over only awaits a successor.
func (r *room) endAbandonedRecording(s State) {
	isWaiting := s.Room.Recording && !slices.ContainsFunc(s.Members, func(m Member) bool { return m.Records })
	if !isWaiting || !r.decided.Recording.hasLapsedSince(s.Settings.Decided.Recording) {
		return
	}
	r.endLapsedRecording()
	stale := s.appliedDecisions() // a claim may already have brought that copy's later answers
	r.resetConsentIf(func(a *Attendance) bool { return a.Decided.Consent == stale[a.Visitor.ID].Consent })
}

// mergeRecording applies the end of a recording in another copy. It returns that copy's attendances, without the consent
// to a recording that has ended in this one.
func (r *room) mergeRecording(c Checkpoint) []Attendance {
	d, other := &r.decided.Recording, c.Decided.Recording
	d.FilesStopped.advance(other.FilesStopped)
	d.StreamsStopped.advance(other.StreamsStopped)
	switch {
	case d.outlasts(other):
		return c.Attendances
	case other.outlasts(*d):
		r.revertEnd(other.Ended)
	case r.awaitsSuccessor() && other.hasLapsedSince(*d): // see endAbandonedRecording
		other.Ended = other.Lapsed
	}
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

// revertEnd turns this copy's end of a recording into a lapse. If no recorder of the other copy arrives, the next
// recording resets that copy's consent.
func (r *room) revertEnd(previous Stamp) {
	r.decided.Recording.Ended = previous
	if !r.recording {
		r.decided.Recording.Lapsed = r.stamp()
	}
}

func (r *room) awaitsSuccessor() bool { return r.recording && r.recorderLeft && len(r.recorders) == 0 }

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
		r.adoptStream(s.Room.Stream)
		r.startRecording(ParticipantID{})
		r.expectRecorders(time.Now())
	}
}

// adoptStream announces the stream of a copy that was handed over, unless this copy has its own state. It may be nil.
func (r *room) adoptStream(s *Stream) {
	if s != nil && !r.recording {
		r.stream.shown = s
		r.broadcast(RoomChanged{Room: r.info()})
	}
}
