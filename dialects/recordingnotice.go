package dialects

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
)

// A RecordingNotice is a message to one user about the room's recording.
type RecordingNotice struct {
	Topic RecordingTopic
	Text  string // for a chat line
	// Label is the name of a synthetic participant, for clients without chat. With RecordingRuns it stays until the
	// next notice that is not RecordingOmits.
	Label string
}

// RecordingTopic is the subject of a RecordingNotice.
type RecordingTopic uint8

// The topics.
const (
	RecordingRuns    RecordingTopic = iota // the room is being recorded, with or without this user
	RecordingStopped                       // the last recording has stopped
	RecordingOmits                         // for moderators: the participants that are not recorded
)

// Limits of the list of participants that are not recorded.
const (
	omittedDelay   = 10 * time.Second // leaves time to answer, and limits the rate of notices
	maxOmitted     = 100              // tracked per client, so that a room's memory does not grow with its square
	maxOmittedList = 10               // names in one notice
)

// RecordingNotices decides when a client is notified of a recording, and with which text. A dialect that sets
// bridge.ShowsRecording calls Attach with every snapshot and Observe with every event. The zero value is ready.
type RecordingNotices struct {
	c       *Conn
	session *bridge.Session
	show    func(context.Context, RecordingNotice) error

	room    bridge.Info // only the fields that Records reads
	self    bridge.Participant
	waiting bool
	label   string // of the last RecordingRuns notice; empty after RecordingStopped

	omitted   map[bridge.ParticipantID]string // the names of the others that a recording would not include
	truncated bool                            // omitted is incomplete
	reported  string                          // the text of the last RecordingOmits notice
	scheduled bool                            // a timer will call reportOmitted
}

// Attach starts with a snapshot of a session that c has attached. If the room is being recorded, show is called
// after the current frame or event, so that the notice follows the response to the join.
func (n *RecordingNotices) Attach(c *Conn, s *bridge.Session, at bridge.Snapshot, show func(context.Context, RecordingNotice) error) {
	*n = RecordingNotices{c: c, session: s, show: show, label: n.label, waiting: at.Waiting}
	n.setRoom(at.Room, at.Room.Recording)
	n.self = at.Self
	for _, p := range at.Participants {
		n.track(p)
	}
	if n.room.Recording && n.label != "" {
		n.label = "?" // the client may have lost the notice with its connection
	}
	if n.room.Recording || n.label != "" {
		n.after(0, n.update)
	}
}

// Running reports whether the room is being recorded, according to the observed events.
func (n *RecordingNotices) Running() bool { return n.room.Recording }

// Observe applies a room event, and shows the notices that result from it.
func (n *RecordingNotices) Observe(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.Recording:
		n.room.Recording = e.On
	case bridge.RoomChanged:
		n.setRoom(e.Room, n.room.Recording)
	case bridge.Joined:
		n.track(e.P)
	case bridge.Changed:
		n.track(e.P)
	case bridge.Left:
		delete(n.omitted, e.P.ID)
	case bridge.Knocked:
		n.waiting = n.waiting || e.P.ID == n.self.ID
	default:
		return nil
	}
	return n.update(ctx)
}

func (n *RecordingNotices) setRoom(i bridge.Info, recording bool) {
	n.room = bridge.Info{Settings: bridge.Settings{Consent: i.Consent}, KnowsConsent: i.KnowsConsent, Recording: recording}
}

// track stores whether a recording would include a participant.
func (n *RecordingNotices) track(p bridge.Participant) {
	room := n.room
	room.Recording, room.KnowsConsent = true, true
	_, known := n.omitted[p.ID]
	switch {
	case p.ID == n.self.ID:
		n.self = p
	case room.Records(p):
		delete(n.omitted, p.ID)
	case !known && len(n.omitted) >= maxOmitted:
		n.truncated = true
	case n.omitted == nil:
		n.omitted = map[bridge.ParticipantID]string{p.ID: p.Name}
	default:
		n.omitted[p.ID] = p.Name
	}
}

// after calls f later, unless the session has left the connection by then.
func (n *RecordingNotices) after(d time.Duration, f func(context.Context) error) {
	c, s := n.c, n.session
	c.After(d, func(ctx context.Context) error {
		if !c.has(s) { // first, because another connection may own n now
			return nil
		}
		return f(ctx)
	})
}

// update shows a notice if the user's situation differs from the last one.
func (n *RecordingNotices) update(ctx context.Context) error {
	if n.show == nil || n.waiting || n.self.Kind.Hidden() {
		return nil
	}
	if n.room.Recording && n.self.Can.Has(bridge.Managing) && !n.scheduled {
		n.scheduled = true
		n.after(omittedDelay, n.reportOmitted)
	}
	notice := n.ownNotice()
	if notice.Label == n.label {
		return nil
	}
	n.label = notice.Label
	if !n.room.Recording {
		n.reported = ""
	}
	return n.show(ctx, notice)
}

// ownNotice returns the notice for the user's current situation.
func (n *RecordingNotices) ownNotice() RecordingNotice {
	const recorded = "This meeting is being recorded"
	switch {
	case !n.room.Recording:
		return RecordingNotice{Topic: RecordingStopped, Text: "The recording has ended."}
	case !n.room.KnowsConsent: // the room does not understand the chat commands
		return RecordingNotice{Label: recorded + ".", Text: recorded + "."}
	case n.room.Records(n.self):
		return RecordingNotice{
			Label: recorded,
			Text:  recorded + ", including you. To be left out, send " + bridge.ChatConsentNo + " in the chat.",
		}
	}
	return RecordingNotice{
		Label: recorded + " without you",
		Text:  recorded + " without you. To be included, send " + bridge.ChatConsentYes + " in the chat.",
	}
}

// reportOmitted notifies a moderator of the participants that are not recorded, if the list has changed.
func (n *RecordingNotices) reportOmitted(ctx context.Context) error {
	n.scheduled = false
	if !n.room.Recording || !n.room.KnowsConsent || n.waiting || !n.self.Can.Has(bridge.Managing) {
		return nil
	}
	list := n.omittedNames()
	if list == n.reported {
		return nil
	}
	n.reported = list
	if list == "" {
		const all = "All other participants are recorded now"
		return n.show(ctx, RecordingNotice{Topic: RecordingOmits, Label: all, Text: all + "."})
	}
	label := "Not recorded: " + list
	return n.show(ctx, RecordingNotice{
		Topic: RecordingOmits, Label: label,
		Text: label + ". A participant can send " + bridge.ChatConsentYes + " in the chat to be included.",
	})
}

// omittedNames returns the participants that are not recorded as a phrase, or "" if there are none.
func (n *RecordingNotices) omittedNames() string {
	names := slices.Sorted(maps.Values(n.omitted))
	more := max(0, len(names)-maxOmittedList)
	names = names[:len(names)-more]
	for i, name := range names {
		names[i] = cmp.Or(name, "a participant without a name")
	}
	switch {
	case n.truncated:
		names = append(names, "possibly others")
	case more > 0:
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ")
}
