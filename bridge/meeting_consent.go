package bridge

import (
	"context"
	"slices"
	"time"
)

// Consent is a participant's answer to being recorded. ConsentYes applies to one room of a meeting, also after a stay in
// another, until that room's last recording stops. ConsentNo applies to all rooms, and lasts
// until the participant changes it or the meeting ends.
type Consent uint8

// The answers.
const (
	ConsentUnknown Consent = iota
	ConsentYes
	ConsentNo
)

// The values of Settings.Consent.
const (
	ConsentAsk    = "ask"    // record only participants with ConsentYes
	ConsentNotice = "notice" // record all participants except those with ConsentNo
)

// ValidConsentRule reports whether rule is a value of Settings.Consent.
func ValidConsentRule(rule string) bool {
	return rule == "" || rule == ConsentAsk || rule == ConsentNotice
}

// SetConsent gives or withdraws the sender's consent to being recorded or streamed. It requires no permission.
type SetConsent struct {
	Consent Consent
	Scope   ConsentScope
}

func (c SetConsent) apply(r *room, m *member) error {
	if err := m.checkPermission(0); err != nil {
		return err
	}
	if c.Consent > ConsentNo {
		return Errorf(BadRequest, "consent must be yes, no or unknown")
	}
	if m.Consent == c.Consent && c.Consent == ConsentUnknown && m.Stream.Agreed == 0 { // a repeated answer counts, because another copy of the room may differ
		return nil
	}
	onlyWithdrawsObjection := c.Consent == ConsentUnknown && !m.In.IsZero() // see consentInMainRoom
	if onlyWithdrawsObjection && m.Consent != ConsentNo {
		return nil
	}
	answer, agreed := c.resolve(r.info(), m.Participant)
	r.applyAnswer(m, answer, agreed)
	if m.answers++; m.answers > freeAnswers {
		r.changes.unsent, r.changes.unsaved = false, false
		r.changes.markSoon()
	}
	return nil
}

// applyAnswer sets the consent of all connections of a member's person.
func (r *room) applyAnswer(m *member, answer Consent, agreed StreamID) {
	match, at := (*Attendance).sharesConsent, r.stamp()
	if answer == ConsentNo {
		match = (*Attendance).objectsFor
	}
	r.attendances.changePerson(m, match, func(a *Attendance, o *member) {
		switch a.Consent, a.AgreedStream, a.Decided.Consent = answer, agreed, at; {
		case o == m && !m.In.IsZero(): // only its own session gets the event; see route.setSelf
			r.setConsent(m, answer, m.ID)
		case o == m:
			r.setConsent(m, answer, m.actorID())
		case o != nil:
			r.setConsent(o, answer, ParticipantID{})
		}
	})
}

func (r *room) setConsent(m *member, answer Consent, by ParticipantID) {
	a := &m.attendance
	if a.Consent = answer; m.Consent != answer || m.Stream.Agreed != a.AgreedStream {
		m.Consent, m.Stream.Agreed = answer, a.AgreedStream
		r.announceChange(m, ConsentChanged, by)
	}
}

// Records reports whether the room is being recorded and the recording may include a participant. A participant
// that has not answered is included only under the rule ConsentNotice, and only if its client was notified.
func (i Info) Records(p Participant) bool {
	switch {
	case !i.IsRecorded() || p.Kind.Hidden() || p.Attrs[AttrCopy] != "":
		return false
	case p.Consent != ConsentUnknown:
		return p.Consent == ConsentYes
	}
	return i.Consent != ConsentAsk && p.Notified()
}

// AttrUnnotified marks a participant whose client has to confirm the notice of a recording, and has not done so. Its
// dialect sets and removes it. As an attribute, it follows the participant into other rooms.
const AttrUnnotified = "recording/unnotified"

// AttrCopy marks the copy of a participant of another room. It is never recorded, because its original can neither
// see the notice nor object.
const AttrCopy = "recording/copy"

// Notified reports whether the notice of a running recording has reached the participant.
func (p Participant) Notified() bool {
	return p.Shows.Has(ShowsRecording) && (!p.Away || !p.MissedRecording) && p.Attrs[AttrUnnotified] == ""
}

// MayRecord reports whether a publication may be recorded now: the room Records its owner, and the publication is
// neither restricted to an audience nor encrypted. The audience of a private call does not exclude recorders, and that of
// a remote participant only lists the admitted participants.
//
// The rule is enforced on recording services, which join with the kind Recorder and a role. Their session hides all
// other publications: it has none before the room is being recorded, reports Published when a publication may be
// recorded, and reports Unpublished when that ends. The same id can therefore be published again. Subscribe and
// Want return NotFound for a hidden publication, and until the service has sent Record.
func (i Info) MayRecord(owner Participant, p Publication) bool {
	return i.permitsRecording(owner, p) && !p.ID.Encrypted()
}

// permitsRecording is MayRecord without regard to encryption.
func (i Info) permitsRecording(owner Participant, p Publication) bool {
	admitsRecorders := p.Audience == nil || owner.IsRemote() || p.IsPrivateCall(owner.Shows)
	return p.Owner == owner.ID && i.Records(owner) && admitsRecorders
}

// isRecordingClient reports whether a client's token declares it a recorder. The room is being recorded while such a
// client is present, and its session hides publications as that of a recording service does.
func isRecordingClient(kind Kind, g Grant) bool { return kind == Recorder && g.Kind == GrantToken }

func (m *member) isRecordingService() bool { return m.Kind == Recorder && m.isService() }

// checkRecordable returns NotFound if m is a recording service that may not record a publication.
func (r *room) checkRecordable(m *member, p *publication) error {
	if !m.isRecordingService() || slices.Contains(r.recorders, m) && r.info().mayProduce(m.products(), p.owner.Participant, p.Publication) {
		return nil
	}
	return Errorf(NotFound, "the stream may not be recorded")
}

func (c Record) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	switch {
	case c.On && r.decided.Recording.hasStopped(m):
		return Errorf(Closed, "the recording has already ended").WithReason("refusal.recordingEnded")
	case c.On:
		r.stampRecordingStart()
		r.addRecorder(m)
	case m.isRecordingService():
		r.withdrawService(m)
	case m.Kind == Recorder || m.IsRemote() || slices.Contains(r.recorders, m):
		r.removeRecorder(m)
	case r.recording || r.decided.Recording.awaitsStop(time.Now()):
		r.stopProduct(files, m)
	}
	return nil
}

// withdrawService removes a recording service from the recorders. If it is none of them, it declares that no successor will come.
func (r *room) withdrawService(m *member) {
	r.stopAwaiting(m.products())
	if r.stream.awaited == 0 && (len(r.recorders) == 0 || r.isLastRecorder(m)) {
		r.endRecording(ParticipantID{})
		return
	}
	r.removeRecorder(m)
	r.updateStream()
}

func (r *room) isLastRecorder(m *member) bool { return len(r.recorders) == 1 && r.recorders[0] == m }

// addRecorder adds a member to the recorders. The first one starts the recording.
func (r *room) addRecorder(m *member) {
	if !slices.Contains(r.recorders, m) {
		r.recorders = append(r.recorders, m)
		r.changes.unsaved = true
	}
	r.updateRemoteRecording()
	r.updateSubjects()
	r.stopAwaiting(m.products())
	r.updateStream()
	r.deadlines.recorders = time.Time{}
	r.awaitsResumption = r.awaitsResumption && !m.isRecordingService()
	r.startRecording(m.actorID())
}

// startRecording announces a recording, unless the room already has one.
func (r *room) startRecording(by ParticipantID) {
	if r.recording {
		return
	}
	r.markMissedRecording()
	r.recording, r.decided.Recording.Lapsed = true, 0
	r.broadcast(Recording{On: true, By: by})
}

func (r *room) markMissedRecording() {
	for _, o := range r.members.order {
		if o.isInside() && o.MissedRecording != o.Away {
			o.MissedRecording = o.Away
			r.announceChange(o, ConsentChanged, ParticipantID{})
		}
	}
}

// removeRecorder removes a member from the recorders. The last one stops the recording.
func (r *room) removeRecorder(m *member) {
	i := slices.Index(r.recorders, m)
	if i < 0 {
		return
	}
	switch r.recorders = slices.Delete(r.recorders, i, i+1); {
	case len(r.recorders) > 0:
	case r.stream.awaited != 0:
		r.recorderLeft, r.deadlines.recorders = true, r.stream.until
	default:
		r.stopRecording(m.actorID())
	}
	r.updateRemoteRecording()
	r.updateSubjects()
	r.updateStream()
}

// stopRecording removes all recorders and resets the consent of all members, but not their objections. It does not
// affect another copy of the room; see endRecording.
func (r *room) stopRecording(by ParticipantID) {
	if !r.recording {
		return
	}
	r.recorders, r.recording, r.deadlines.recorders = nil, false, time.Time{}
	r.resumes, r.decided.Recording.Lapsed = time.Time{}, r.stamp()
	if r.awaitsResumption { // this may be another meeting under the same name
		r.firstCreated, r.awaitsResumption = time.Time{}, false
	}
	r.broadcast(Recording{By: by})
	r.stopAwaiting(files | streams)
	r.updateStream()
	r.resetConsent()
}

// resetConsent withdraws every ConsentYes, which applies to one recording.
func (r *room) resetConsent() { r.resetConsentIf(func(*Attendance) bool { return true }) }

func (r *room) resetConsentIf(match func(*Attendance) bool) {
	for _, m := range r.members.order {
		if m.Consent == ConsentYes && match(&m.attendance) {
			r.setConsent(m, ConsentUnknown, ParticipantID{})
		}
	}
	for i := range r.attendances.absent {
		if a := &r.attendances.absent[i]; a.Consent == ConsentYes && match(a) {
			a.Consent = ConsentUnknown
		}
	}
	r.changes.mark()
}

// consentInMainRoom returns the command that records a participant's answer in a breakout group in its attendance, or
// nil if c is no answer. Consent to a group's recording only withdraws an objection there.
func consentInMainRoom(c Command) Command {
	answer, ok := c.(SetConsent)
	if !ok {
		return nil
	}
	if answer.Consent == ConsentYes {
		return SetConsent{}
	}
	return answer
}

// dropGroupObjection deletes the objection of a member that moves out of a group. The main room has it, and the
// participant may withdraw it before returning.
func (r *room) dropGroupObjection(m *member, why Reason) {
	if r.spec.Parent != "" && why == ByMove && m.Consent == ConsentNo {
		m.attendance.Consent = ConsentUnknown
	}
}

// recorderGrace is how long a room waits for another node to continue the recording of a lost one.
const recorderGrace = 12 * time.Second

// awaitSuccessor handles the departure of a service that is the last recorder. The recording stays on if the service's
// node is lost, or if the service leaves with ByMove because another node may have taken its capture over. After
// ByModerator, which only a merge causes, the other copy may have started the next recording.
func (r *room) awaitSuccessor(m *member, why Reason) {
	if !m.isRecordingService() || !slices.Contains(r.recorders, m) {
		return
	}
	isReplaced := (why == ByMove || why == ByModerator) && !r.decided.Recording.isOver()
	mayContinue := isReplaced || why == ByLoss && m.nodeLost()
	switch {
	case !r.isLastRecorder(m) || r.stream.awaited != 0:
		if mayContinue {
			r.awaitProducts(m)
		}
	case why == ByWish:
		r.endRecording(m.actorID())
	case mayContinue:
		r.recorders = nil
		r.expectRecorders(time.Now())
		r.recorderLeft = true
	}
}

// expectRecorders keeps the recording on until a node has had time to claim or replace a recorder. Otherwise
// clients would see the recording stop and start, and would be asked for consent again.
func (r *room) expectRecorders(now time.Time) {
	r.recording, r.recorderLeft, r.deadlines.recorders = true, false, now.Add(recorderGrace)
	r.stream.awaited, r.stream.until = r.stream.shown.products(), r.deadlines.recorders
}

// resumeRecording continues a recording, unless the recording member was moved to the waiting room, or is a service
// whose node has missed the end.
func (r *room) resumeRecording(m *member, c Claim) {
	missedEnd := m.isRecordingService() && !r.recording && r.decided.Recording.isOver()
	recordsAsModerator := c.Recording && m.Can.Has(Managing) && !m.waiting && !missedEnd
	if recordsAsModerator || r.recording && isRecordingClient(m.Kind, m.grant) {
		r.addRecorder(m)
	}
}

// carryObjection repeats the objection of a session that has moved to another room or group, before its streams
// are published there. If that fails, the new room's notice reports that the participant is included.
func (st *sessionState) carryObjection(ctx context.Context, was Participant, is *Participant) {
	if was.Consent != ConsentNo || is.Consent == ConsentNo {
		return
	}
	if retryUnavailable(ctx, func() error { return st.link.Do(ctx, SetConsent{Consent: ConsentNo}) }) == nil {
		is.Consent = ConsentNo
	}
}
