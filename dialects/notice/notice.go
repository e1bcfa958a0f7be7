// Package notice decides when the server sends a notice to a user. A dialect passes its events to a Feed and implements
// one method that shows a Notice. To add a notice, add a case to ForEvent and a text to package catalog.
package notice

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// A Notice is a message from the server to one user, with the hints that a dialect needs to show it.
type Notice struct {
	Topic Topic
	Value bridge.Notice // for a chat line
	Label bridge.Notice // a short form, to be shown as a participant's name; zero if the notice needs a chat or ends a state
	// Lasting marks a state, which holds until the next notice of the same topic. A zero Label ends the state.
	Lasting bool
}

// Topic is the subject of a notice. Dialects use it to omit notices that their clients show by other means.
type Topic uint8

// The topics.
const (
	General     Topic = iota
	Chat              // messages are missing
	Move              // the user is in another room
	Invitation        // the user is asked to join another room
	Restart           // the node restarts
	Recording         // the room is recorded, with or without the user
	Activity          // a poll or a timer
	Waiting           // the user is in the waiting room
	Mute              // a moderator has muted the user, who may unmute
	Audio             // the user is not heard, or does not hear
	Microphones       // a moderator has disabled or enabled microphones
	Agents            // a dispatched agent listens
	Renamed           // a moderator has changed the user's name
	Debriefing        // a moderator ends the meeting for some participants
	Turnout           // for a moderator: some participants cannot vote
	CutOff            // the node cannot reach a part of the meeting
	Screens           // the limit on screens starts or stops to apply to the user
	Camera            // a moderator has turned off the user's camera
	Closing           // the breakout rooms end soon
	ForcedMute        // a forced mute of the microphone starts or ends
	PrivateCall       // the user cannot hear the participants who are in a private call
	Stream            // the room is public, with or without the user
)

// The sender of notices.
const (
	ServerName    = "Server"
	ServerDialect = "server" // no client uses it
)

// LabelTime is how long a participant shows the label of a notice that is not lasting.
const LabelTime = 30 * time.Second

// NewSender returns a synthetic participant that is in no room. Most clients show only messages from participants
// that they know, and some show only names.
func NewSender(name string) bridge.Participant {
	return bridge.Participant{ID: bridge.NewParticipantID(), Name: name, Dialect: ServerDialect, Joined: time.Now()}
}

// NewMarker returns a synthetic participant whose name is a label in the client's language.
func NewMarker(c *dialects.Conn, label bridge.Notice) bridge.Participant {
	return NewSender(bridge.Truncate(c.FormatNotice(label), bridge.MaxName))
}

// Markers holds the synthetic participants whose names show lasting notices to one client. The zero value is ready.
type Markers map[Topic]*bridge.Participant

// Replace applies a lasting notice. It returns the marker that leaves and the one that joins; each may be nil.
func (m *Markers) Replace(c *dialects.Conn, n Notice) (left, joined *bridge.Participant) {
	if *m == nil {
		*m = Markers{}
	}
	left = (*m)[n.Topic]
	delete(*m, n.Topic)
	if !n.Label.IsZero() {
		joined = new(NewMarker(c, n.Label))
		(*m)[n.Topic] = joined
	}
	return left, joined
}

// A Feed converts the events of one session to notices. A dialect calls Attach with every snapshot, and Observe after
// it has rendered an event. The zero value shows nothing.
type Feed struct {
	// SendsAudio, which may be nil, is false while the user has turned the microphone off, and so needs no instruction.
	SendsAudio func() bool
	// AwaitsReceipt keeps the user out of a stream until the dialect calls ReportReceipt. Otherwise showing the notice suffices.
	AwaitsReceipt bool

	conn    *dialects.Conn
	session *bridge.Session
	show    func(context.Context, Notice) error

	self    bridge.Participant
	waiting bool
	activityState
	recordingState
	streamState
	moderationState
	microphoneState
	agentState
	breakoutState
	privateCallState
}

// Attach starts with a snapshot of a session that c has attached. Notices about the snapshot are shown after the
// current frame or event, so that they follow the response to the join.
func (f *Feed) Attach(c *dialects.Conn, s *bridge.Session, at bridge.Snapshot, show func(context.Context, Notice) error) {
	f.conn, f.session, f.show, f.self, f.waiting = c, s, show, at.Self, at.Waiting
	f.loadRecording(at)
	f.loadStream()
	f.loadMicrophone(at)
	f.loadModeration(at)
	f.loadAgents(at.Room)
	f.loadActivities(at)
	f.loadBreakouts(at.Room.Breakouts)
	f.loadPrivateCalls(at)
}

// Observe shows the notices that result from an event.
func (f *Feed) Observe(ctx context.Context, e bridge.Event) error {
	if f.show == nil {
		return nil
	}
	if n, ok := ForEvent(e); ok {
		if err := f.show(ctx, n); err != nil {
			return err
		}
	}
	if err := f.observeActivities(ctx, e); err != nil {
		return err
	}
	f.observeBreakouts(e)
	f.observePrivateCalls(e)
	oldName := f.self.Name
	if err := f.observeRecording(ctx, e); err != nil {
		return err
	}
	if err := f.observeAgents(ctx, e); err != nil {
		return err
	}
	if err := f.observeModeration(ctx, e, oldName); err != nil {
		return err
	}
	return f.observeMicrophone(ctx, e)
}

// after calls do later, unless the session has left the connection by then.
func (f *Feed) after(d time.Duration, do func(context.Context) error) (cancel func()) {
	c, s := f.conn, f.session
	return c.After(d, func(ctx context.Context) error {
		if !c.Has(s) { // first, because another connection may own f now
			return nil
		}
		return do(ctx)
	})
}
