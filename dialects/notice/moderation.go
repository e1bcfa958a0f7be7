package notice

import (
	"context"

	"dragoman/bridge"
)

// DebriefTopic is the topic of the data message with which a k3k moderator's connection announces a debriefing.
const DebriefTopic = "notice/debrief" // a topic with the prefix k3k would reach no other dialect

// moderationState is a Feed's view of the moderators' decisions about its user.
type moderationState struct {
	microphones  *bridge.MicrophoneRule
	showsNoAudio bool // the latest notice says that the microphone is disabled
	inGroup      bool
}

func (f *Feed) loadModeration(at bridge.Snapshot) {
	f.microphones, f.inGroup = at.Room.Microphones, !at.Group.ID.IsZero()
	if f.microphones.Disables(f.self) {
		f.showsNoAudio = false // the client may have lost the notice with its connection
	}
	if f.microphones != nil || f.showsNoAudio {
		f.after(0, f.updateMicrophone)
	}
}

// IsMicrophoneDisabled reports whether the room's rule mutes the user, according to the observed events.
func (f *Feed) IsMicrophoneDisabled() bool { return f.microphones.Disables(f.self) }

// observeModeration runs after f.self has been updated. oldName is the user's name before the event.
func (f *Feed) observeModeration(ctx context.Context, e bridge.Event, oldName string) error {
	switch e := e.(type) {
	case bridge.RoomChanged:
		f.microphones = e.Room.Microphones
	case bridge.SessionMoved:
		f.microphones, f.inGroup = e.At.Room.Microphones, !e.At.Group.ID.IsZero()
	case bridge.Changed:
		if err := f.reportName(ctx, e.By, oldName); err != nil {
			return err
		}
	default:
		return nil
	}
	return f.updateMicrophone(ctx)
}

// reportName notifies the user of a name that another participant has given.
func (f *Feed) reportName(ctx context.Context, by bridge.ParticipantID, oldName string) error {
	switch {
	case f.self.Name == oldName || by == f.self.ID:
	case !by.IsZero():
		return f.show(ctx, brief(Renamed, bridge.NewNotice("notice.renamed.byModerator", "name", bridge.Quote(f.self.Name))))
	case f.inGroup && oldName != "": // a breakout room does not know the author
		return f.show(ctx, brief(Renamed, bridge.NewNotice("notice.renamed", "name", bridge.Quote(f.self.Name))))
	}
	return nil
}

func (f *Feed) updateMicrophone(ctx context.Context) error {
	disabled := f.microphones.Disables(f.self)
	if disabled == f.showsNoAudio || f.waiting || f.self.Kind.Hidden() {
		return nil
	}
	f.showsNoAudio = disabled
	if disabled {
		return f.show(ctx, startState(Microphones, bridge.NewNotice("notice.microphones.disabled")))
	}
	return f.show(ctx, endState(Microphones, "notice.microphones.enabled"))
}
