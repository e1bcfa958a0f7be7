package notice

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"dragoman/bridge"
)

// Limits of the list of participants that are not recorded.
const (
	omittedDelay   = 10 * time.Second // leaves time to answer, and limits the rate of notices
	maxOmitted     = 100              // tracked per client, so that a room's memory does not grow with its square
	maxOmittedList = 10               // names in one notice
)

// omittedPerson is an entry in the list of the participants that are not recorded.
type omittedPerson struct {
	name       string
	unnotified bool
}

// recordingState is a Feed's view of the room's recording.
type recordingState struct {
	room     bridge.Info       // only the fields about recording
	label    bridge.NoticeKind // of the last notice with the topic Recording
	stopping bool              // the recording has stopped, or the session is leaving its room

	omitted   map[bridge.ParticipantID]omittedPerson // the others that a recording would not include
	truncated bool                                   // omitted is incomplete
	reported  bridge.Notice                          // the names that reportOmitted has sent last
	scheduled bool                                   // a timer will call reportOmitted
}

func (f *Feed) loadRecording(at bridge.Snapshot) {
	f.recordingState = recordingState{label: f.label}
	f.setRoom(at.Room, at.Room.Recording)
	for _, p := range at.Participants {
		f.track(p)
	}
	if f.room.IsRecorded() && f.label != "" {
		f.label = "?" // the client may have lost the notice with its connection
	}
	if f.room.IsRecorded() || f.label != "" {
		f.after(0, f.updateRecording)
	}
}

// IsRecording reports whether the room is being recorded or streamed, according to the observed events.
func (f *Feed) IsRecording() bool { return f.room.Recording }

// IsRecorded is IsRecording without the streams that write no file.
func (f *Feed) IsRecorded() bool { return f.room.IsRecorded() }

func (f *Feed) observeRecording(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.Recording:
		if f.stopping && f.label != "" {
			f.label = "?" // another recording gets its own notice
		}
		f.room.Recording, f.stopping, f.reported = e.On, !e.On && e.By.IsZero(), bridge.Notice{}
		if f.stopping { // if a move is the cause, SessionMoved follows in the same batch of events
			f.after(0, func(ctx context.Context) error { f.stopping = false; return f.updateNotices(ctx) })
		}
	case bridge.SessionMoved:
		if err := f.reportUnrecordedRoom(ctx, e.At); err != nil {
			return err
		}
		return f.reportUnstreamedRoom(ctx)
	case bridge.RoomChanged:
		f.setRoom(e.Room, f.room.Recording)
	case bridge.Joined:
		f.track(e.P)
	case bridge.Changed:
		f.track(e.P)
	case bridge.Left:
		delete(f.omitted, e.P.ID)
	case bridge.Knocked:
		f.waiting = f.waiting || e.P.ID == f.self.ID
	default:
		return nil
	}
	return f.updateNotices(ctx)
}

func (f *Feed) updateNotices(ctx context.Context) error {
	if err := f.updateRecording(ctx); err != nil {
		return err
	}
	return f.updateStream(ctx)
}

func (f *Feed) setRoom(i bridge.Info, recording bool) {
	f.room = bridge.Info{
		Settings:  bridge.Settings{Consent: i.Consent, NoChat: i.NoChat},
		Recording: recording, RemoteRecording: i.RemoteRecording, Subjects: i.Subjects, Stream: i.Stream,
	}
	if !f.room.IsRecorded() {
		f.reported = bridge.Notice{}
	}
}

// track stores whether a recording would include a participant.
func (f *Feed) track(p bridge.Participant) {
	room := f.room
	room.Recording, room.Stream = true, nil
	_, known := f.omitted[p.ID]
	switch {
	case p.ID == f.self.ID:
		f.self = p
	case room.Records(p):
		delete(f.omitted, p.ID)
	case !known && len(f.omitted) >= maxOmitted:
		f.truncated = true
	case f.omitted == nil:
		f.omitted = map[bridge.ParticipantID]omittedPerson{p.ID: newOmittedPerson(p)}
	default:
		f.omitted[p.ID] = newOmittedPerson(p)
	}
}

func newOmittedPerson(p bridge.Participant) omittedPerson {
	return omittedPerson{p.Name, p.Consent == bridge.ConsentUnknown && !p.Notified()}
}

// sortKey orders the list independently of its language.
func (p omittedPerson) sortKey() string {
	return cmp.Or(p.name, "a") + "\x00" + strconv.FormatBool(p.unnotified) // an unnamed participant follows the capitals
}

func (p omittedPerson) describe() bridge.Notice {
	name := nameOr(p.name, "notice.recording.unnamed")
	if p.unnotified {
		return bridge.NewNotice("notice.recording.unnotified", "name", name)
	}
	return name
}

// updateRecording shows a notice if the user's situation differs from the last one.
func (f *Feed) updateRecording(ctx context.Context) error {
	if f.stopping || f.waiting || f.self.Kind.Hidden() {
		return nil
	}
	if f.room.IsRecorded() && f.self.Can.Has(bridge.Managing) && !f.scheduled {
		f.scheduled = true
		f.after(omittedDelay, f.reportOmitted)
	}
	notice := f.ownNotice()
	if notice.Label.Kind == f.label {
		return nil
	}
	f.label = notice.Label.Kind
	return f.show(ctx, notice)
}

// reportUnrecordedRoom ends the notice of a recording that continues in the room that the user has left.
func (f *Feed) reportUnrecordedRoom(ctx context.Context, at bridge.Snapshot) error {
	if f.room.IsRecorded() || f.label == "" || f.waiting {
		return nil
	}
	f.label = ""
	if at.Group.ID.IsZero() {
		return f.show(ctx, endState(Recording, "notice.recording.notThisRoom"))
	}
	return f.show(ctx, endState(Recording, "notice.recording.notThisGroup"))
}

// ownNotice returns the notice for the user's current situation.
func (f *Feed) ownNotice() Notice {
	self := f.self
	self.Attrs = nil // a user who reads the notice does not have bridge.AttrUnnotified
	switch {
	case !f.room.IsRecorded():
		return endState(Recording, "notice.recording.ended")
	case self.Shows.Has(bridge.PrivateCalls) && !f.room.Subjects.Includes(self.ID): // otherwise the user would take a call for recorded
		return startState(Recording, bridge.NewNotice("notice.recording.others"))
	case f.room.Records(self):
		return startState(Recording, bridge.NewNotice("notice.recording.included"))
	}
	n := startState(Recording, bridge.NewNotice("notice.recording.excluded"))
	if f.room.IsStreamed() && !f.room.WillStream(self) {
		n.Value = bridge.JoinNotices(bridge.Sentences, n.Value, bridge.NewNotice("notice.stream.sameAnswer"))
	}
	return n
}

// reportOmitted notifies a moderator of the participants that are not recorded, if the list has changed.
func (f *Feed) reportOmitted(ctx context.Context) error {
	f.scheduled = false
	recordsHere := f.room.IsRecorded() && !f.room.RemoteRecording
	moderates := !f.waiting && f.self.Can.Has(bridge.Managing)
	if !recordsHere || !moderates {
		return nil
	}
	list := f.omittedNames()
	if list.Equal(f.reported) {
		return nil
	}
	f.reported = list
	if list.IsZero() {
		return f.show(ctx, labelled(General, bridge.NewNotice("notice.recording.noneOmitted")))
	}
	return f.show(ctx, labelled(General, bridge.NewNotice("notice.recording.omitted", "names", list)))
}

// omittedNames lists the participants that are not recorded. The list is zero if there are none.
func (f *Feed) omittedNames() bridge.Notice {
	persons := slices.SortedFunc(maps.Values(f.omitted), func(a, b omittedPerson) int { return cmp.Compare(a.sortKey(), b.sortKey()) })
	var names []bridge.Notice
	for _, p := range persons[:min(len(persons), maxOmittedList)] {
		names = append(names, p.describe())
	}
	switch more := len(persons) - len(names); {
	case f.truncated:
		names = append(names, bridge.NewNotice("notice.recording.possiblyOthers"))
	case more > 0:
		names = append(names, bridge.NewNotice("notice.recording.more", "count", more))
	}
	return bridge.JoinNotices(bridge.CommaList, names...)
}
