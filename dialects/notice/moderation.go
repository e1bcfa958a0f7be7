package notice

import (
	"context"

	"dragoman/bridge"
)

// DebriefTopic is the topic of the data message with which a k3k moderator's connection announces a debriefing.
const DebriefTopic = "notice/debrief" // a topic with the prefix k3k would reach no other dialect

// moderationState is a Feed's view of the moderators' decisions about its user.
type moderationState struct {
	inGroup bool

	screensLimited bool
	showsNoScreen  bool // the latest notice says that the user may not share
}

func (f *Feed) loadModeration(at bridge.Snapshot) {
	f.inGroup = !at.Group.ID.IsZero()
	f.screensLimited = at.Room.ScreensLimited
	if f.screensLimited || f.showsNoScreen {
		f.after(0, f.updateScreen)
	}
}

// observeModeration runs after f.self has been updated. oldName is the user's name before the event.
func (f *Feed) observeModeration(ctx context.Context, e bridge.Event, oldName string) error {
	switch e := e.(type) {
	case bridge.RoomChanged:
		f.screensLimited = e.Room.ScreensLimited
	case bridge.SessionMoved:
		f.inGroup = !e.At.Group.ID.IsZero()
		f.screensLimited = e.At.Room.ScreensLimited
	case bridge.MuteAsked:
		return f.reportCamera(ctx, e)
	case bridge.Changed:
		if err := f.reportName(ctx, e.By, oldName); err != nil {
			return err
		}
	default:
		return nil
	}
	return f.updateScreen(ctx)
}

func (f *Feed) reportCamera(ctx context.Context, e bridge.MuteAsked) error {
	switch {
	case !e.Stopped:
		return nil
	case f.self.Shows.Has(bridge.CameraByChat):
		return f.show(ctx, brief(Camera, bridge.NewNotice("notice.camera.offUntilCommand")))
	}
	return f.show(ctx, brief(Camera, bridge.NewNotice("notice.camera.off")))
}

// updateScreen announces the limit in advance, because several clients do not display the refusal of a screen.
func (f *Feed) updateScreen(ctx context.Context) error {
	mayShare := f.self.Can.Has(bridge.PublishScreen)
	isLimited := f.screensLimited && !mayShare && f.self.Role == bridge.Speaker
	switch {
	case f.waiting || f.self.Kind.Hidden():
	case isLimited && !f.showsNoScreen:
		f.showsNoScreen = true
		return f.show(ctx, brief(Screens, bridge.NewNotice("notice.screens.limited")))
	case mayShare && f.showsNoScreen:
		f.showsNoScreen = false
		return f.show(ctx, brief(Screens, bridge.NewNotice("notice.screens.allowed")))
	}
	return nil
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
