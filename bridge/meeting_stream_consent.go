package bridge

import (
	"slices"
	"time"
)

// StreamDelay is the time between a participant's notice that the room is public and its first appearance.
const StreamDelay = 5 * time.Second

// clearanceStep limits how often a room searches its members for the end of a StreamDelay.
const clearanceStep = 100 * time.Millisecond

// everyStream stands for the consent with ForRecordingsAndStreams. It counts while the participant has ConsentYes.
const everyStream StreamID = 1

// StreamStanding records for which stream a participant has passed each step. Only its own session and hidden participants
// receive all changes, so other sessions may have an outdated value.
type StreamStanding struct {
	Notified StreamID // see ConfirmStreamNotice
	Cleared  StreamID // StreamDelay has passed since then
	Agreed   StreamID // negated: the participant has objected to that stream, and has since consented only to a recording

	// Enforced marks a service whose room knows AttrStream. A room on a node of the previous release does not.
	Enforced bool
}

// ConfirmStreamNotice reports that the sender's user has received the notice that the room is public. A participant that does
// not send it is never streamed; nodes of the previous release do not. It requires no permission, and has no effect
// for another stream.
type ConfirmStreamNotice struct{ Stream StreamID }

func (c ConfirmStreamNotice) apply(r *room, m *member) error {
	isPresent := m.isInside() && m.In.IsZero() && !m.Away
	if id := r.info().StreamID(); id != 0 && id == c.Stream && id != m.Stream.Notified && isPresent {
		m.Stream.Notified, m.omitted = id, Notice{}
		r.startStreamDelay(m)
		r.announceStanding(m)
	}
	return nil
}

// startStreamDelay starts the delay of a member that has been notified, also if that was in another instance of the room.
func (r *room) startStreamDelay(m *member) {
	if m.Stream.Notified == m.Stream.Cleared {
		return
	}
	if m.clearance = time.Now().Add(StreamDelay); r.stream.clearance.IsZero() {
		r.stream.clearance = m.clearance
	}
}

// clearMembers ends the delays that have passed.
func (r *room) clearMembers(now time.Time) {
	var next time.Time
	for _, m := range r.members.order {
		switch {
		case m.Stream.Notified == m.Stream.Cleared:
		case !now.Before(m.clearance):
			m.Stream.Cleared = m.Stream.Notified
			r.announceStanding(m)
		case next.IsZero() || m.clearance.Before(next):
			next = m.clearance
		}
	}
	if earliest := now.Add(clearanceStep); !next.IsZero() && next.Before(earliest) {
		next = earliest
	}
	r.stream.clearance = next
}

// announceStanding sends a change of StreamStanding. Sent to all, the start of a stream would cost two events for each pair of members.
func (r *room) announceStanding(m *member) {
	observer := r.observer
	r.observer = nil
	r.broadcastIf(Changed{P: m.Participant, Changes: StreamChanged}, func(o *member) bool { return o == m || o.isService() })
	r.observer = observer
}

// dropStreamNotice makes a member need a new notice. The caller announces the change.
func (m *member) dropStreamNotice() { m.Stream.Notified, m.Stream.Cleared = 0, 0 }

// AgreesToStream reports whether a participant has given its consent to the room's stream.
func (i Info) AgreesToStream(p Participant) bool {
	agreed := p.Stream.Agreed
	return i.IsStreamed() && p.Consent != ConsentNo && (agreed == i.Stream.ID || agreed == everyStream && p.Consent == ConsentYes)
}

// objectsToStream requires a streamed room.
func (i Info) objectsToStream(p Participant) bool {
	return p.Consent == ConsentNo || p.Stream.Agreed == -i.Stream.ID
}

// laterAnswer returns the value of StreamStanding.Agreed that concerns the later stream, or b.
func laterAnswer(a, b StreamID) StreamID {
	if max(a, -a) > max(b, -b) {
		return a
	}
	return b
}

// PreventsObjection reports whether the disabled chat leaves a participant no means to object. A moderator can enable the chat.
func (i Info) PreventsObjection(p Participant) bool {
	return i.NoChat && p.Shows.Has(ObjectsInChat) && !p.Can.Has(Managing)
}

// WillStream reports whether the room's stream includes a participant once StreamDelay has passed since its notice. A
// participant that has not agreed is included only under the rule ConsentNotice, and only if its client shows the notice and can object.
func (i Info) WillStream(p Participant) bool {
	if !i.IsStreamed() || p.Kind.Hidden() || p.Attrs[AttrCopy] != "" || i.objectsToStream(p) || i.PreventsObjection(p) {
		return false
	}
	return i.AgreesToStream(p) || i.Consent != ConsentAsk && p.Shows&(ShowsRecording|NoObjection) == ShowsRecording
}

// Streams reports whether the room's stream may include a participant now.
func (i Info) Streams(p Participant) bool {
	return i.WillStream(p) && p.Stream.Cleared == i.Stream.ID
}

// MayStream is MayRecord for a service with AttrStream. It also excludes private calls.
func (i Info) MayStream(owner Participant, p Publication) bool {
	isPublic := p.Audience == nil || owner.IsRemote() && !p.IsPrivateCall(owner.Shows)
	return p.Owner == owner.ID && i.Streams(owner) && isPublic && !p.Unlisted && !p.ID.Encrypted()
}

// mayProduce reports whether a publication may become part of all products.
func (i Info) mayProduce(all products, owner Participant, p Publication) bool {
	return (all&files == 0 || i.MayRecord(owner, p)) && (all&streams == 0 || i.MayStream(owner, p))
}

// ConsentScope is the subject of a ConsentYes. An objection applies to everything.
type ConsentScope uint8

// The scopes.
const (
	// ForAnnounced is the running recording, and the stream of which the participant has been notified. While neither runs,
	// it is the next recording.
	ForAnnounced ConsentScope = iota
	// ForRecordings excludes streams.
	ForRecordings
	// ForRecordingsAndStreams includes the streams that start later, for a client whose question names both.
	ForRecordingsAndStreams
	// ForStream is the stream of which the participant has been notified, without any recording.
	ForStream
)

// keepsStreamObjection reports whether an answer withdraws an objection without being meant for the running stream. See also
// consentInMainRoom.
func (c SetConsent) keepsStreamObjection(room Info, m Participant) bool {
	ignoresStream := c.Consent == ConsentUnknown || c.Consent == ConsentYes && c.Scope == ForRecordings
	return ignoresStream && m.Consent == ConsentNo && room.IsStreamed()
}

// resolve returns a member's consent to recordings and to streams after an answer.
func (c SetConsent) resolve(room Info, m Participant) (Consent, StreamID) {
	agreed := m.Stream.Agreed
	if agreed == everyStream && m.Consent != ConsentYes {
		agreed = 0
	}
	switch {
	case c.keepsStreamObjection(room, m):
		return c.Consent, -room.Stream.ID
	case c.Consent != ConsentYes:
		return c.Consent, 0
	case c.Scope == ForRecordingsAndStreams:
		return ConsentYes, everyStream
	case c.Scope == ForRecordings:
		return ConsentYes, agreed
	case room.IsStreamed() && m.Stream.Notified == room.Stream.ID && agreed != everyStream:
		agreed = room.Stream.ID
	}
	isPureStream := room.IsStreamed() && !room.IsRecorded()
	if c.Scope != ForStream && !isPureStream || m.Consent == ConsentYes {
		return ConsentYes, agreed
	}
	return ConsentUnknown, agreed
}

// checkStreamStart refuses the Record of a service with AttrStream whose room would take it for an ordinary recorder.
func (s *Session) checkStreamStart(c Command) error {
	if c != (Record{On: true}) || !s.state.recordable.isStream() || s.At.Self.Stream.Enforced {
		return nil
	}
	// Only the previous release lacks StreamStanding.Enforced.
	return Errorf(NotSupported, "the room cannot be streamed, because it runs on a node of the previous release; upgrade or drain that node").
		WithReason("refusal.streamOnOldNode")
}

// isStream is false for a nil filter. Any goroutine may call it.
func (f *recordFilter) isStream() bool { return f != nil && f.products&streams != 0 }

// anonymize removes the name of a participant that a stream without a file must not show.
func (f *recordFilter) anonymize(p Participant) Participant {
	if f.products == streams && p.ID != f.self && !f.room.Streams(p) {
		p.Name = ""
	}
	return p
}

func (f *recordFilter) anonymizeAll(all []Participant) []Participant {
	if f.products != streams {
		return all
	}
	all = slices.Clone(all)
	for i, p := range all {
		all[i] = f.anonymize(p)
	}
	return all
}

// forStream returns an event as a stream's service receives it, or nil.
func (f *recordFilter) forStream(e Event) Event {
	switch is := e.(type) {
	case Joined:
		return Joined{P: f.anonymize(is.P)}
	case Changed:
		is.P = f.anonymize(is.P)
		return is
	case Talking: // the layout would reveal that an excluded participant speaks
		if is.On && !f.room.Streams(f.people[is.ID]) {
			return nil
		}
	}
	return e
}

// appendNames appends the events that restore the names after the start of a stream, which may follow the service's join,
// and after a change of the settings that decide who is streamed.
func (f *recordFilter) appendNames(events []Event) []Event {
	if id := f.room.StreamID(); id != f.named && f.products == streams {
		f.named = id
		for _, p := range f.people {
			if f.room.Streams(p) {
				events = append(events, Changed{P: p, Changes: NameChanged})
			}
		}
	}
	return events
}
