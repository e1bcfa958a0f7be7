package notice

import (
	"context"
	"time"

	"dragoman/bridge"
)

// liftTime is how long after the microphones were enabled a track may still be reported as force-muted.
const liftTime = time.Second

// restriction is a room's rule that keeps the user from unmuting.
type restriction uint8

const (
	unrestricted restriction = iota
	disabled                 // by the rule for all microphones
	forced                   // by a forced mute of this user
)

// microphoneState is a Feed's view of its user's microphone.
type microphoneState struct {
	microphones *bridge.MicrophoneRule
	stream      bridge.PublicationID // the publication that has, or last had, the microphone
	audio       bridge.TrackState
	shown       restriction // by the latest notice
	instructed  bool        // the user has read how to end the current mute, during the current call
}

func (f *Feed) loadMicrophone(at bridge.Snapshot) {
	f.microphones, f.instructed = at.Room.Microphones, false
	for _, p := range at.Publications {
		f.trackAudio(p)
	}
	if f.findRestriction() != unrestricted {
		f.shown = unrestricted // the client may have lost the notice with its connection
	}
	if f.findRestriction() != f.shown {
		f.after(0, f.reportRestriction)
	}
}

// IsMicrophoneDisabled reports whether the room's rule mutes the user, according to the observed events.
func (f *Feed) IsMicrophoneDisabled() bool { return f.microphones.Disables(f.self) }

// IsMicrophoneForced reports whether the user's track has a forced mute apart from that rule. Without a track, the mute may have ended.
func (f *Feed) IsMicrophoneForced() bool {
	return !f.IsMicrophoneDisabled() && f.audio == bridge.ForceMuted
}

func (f *Feed) findRestriction() restriction {
	switch {
	case f.IsMicrophoneDisabled():
		return disabled
	case f.audio == bridge.ForceMuted, f.audio == bridge.Absent && f.shown == forced: // only a track shows the mute's end
		return forced
	}
	return unrestricted
}

// trackAudio stores the state of the user's microphone, and reports whether the publication has it.
func (f *Feed) trackAudio(p bridge.Publication) bool {
	isOwn := p.Owner == f.self.ID && p.Source == bridge.Camera && (p.Audio != bridge.Absent || p.ID == f.stream)
	if isOwn {
		f.stream, f.audio = p.ID, p.Audio
	}
	return isOwn
}

// observeMicrophone runs after f.self has been updated.
func (f *Feed) observeMicrophone(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.RoomChanged:
		f.microphones = e.Room.Microphones
	case bridge.SessionMoved:
		f.microphones = e.At.Room.Microphones
	case bridge.Changed:
		if e.P.ID != f.self.ID {
			return nil
		}
	case bridge.MuteAsked:
		return f.reportMute(ctx, e)
	default:
		return f.observeAudio(ctx, e)
	}
	return f.updateRestriction(ctx)
}

// observeAudio follows the user's track. A mute that holds is explained again in each new call.
func (f *Feed) observeAudio(ctx context.Context, e bridge.Event) error {
	isOwn, starts := false, f.audio == bridge.Absent
	switch e := e.(type) {
	case bridge.Published:
		isOwn = f.trackAudio(e.Pub)
	case bridge.PublicationChanged:
		isOwn = f.trackAudio(e.Pub)
	case bridge.Unpublished:
		e.Pub.Audio = bridge.Absent
		isOwn = f.trackAudio(e.Pub)
	case bridge.PeerTrack: // the room may have had a muted track without a call
		isOwn, starts = e.Pub == f.stream && e.Track == bridge.Audio, e.Live
	}
	if !isOwn {
		return nil
	}
	f.instructed = f.instructed && f.hasCall()
	if err := f.updateRestriction(ctx); err != nil || !starts {
		return err
	}
	return f.reportMute(ctx, bridge.MuteAsked{Enforced: true, Repeated: true})
}

// hasCall reports whether the server receives the user's audio, and so could detect a silence.
func (f *Feed) hasCall() bool { return f.audio != bridge.Absent && f.session.Receives(f.stream) }

func (f *Feed) isMuted() bool {
	return f.session.TurnedOff().Has(bridge.DeviceOf(bridge.Camera, bridge.Audio))
}

// keepsButtonOn reports whether the client's microphone button stays on when a moderator mutes it.
func (f *Feed) keepsButtonOn() bool {
	if f.SendsAudio != nil && !f.SendsAudio() {
		return false
	}
	return f.self.Shows.Has(bridge.NoUnmuteSignal) || !f.self.Shows.Has(bridge.ShowsMute)
}

// reportMute explains a mute that the user can undo. During a restriction no step works, so the notice of its end has the step.
func (f *Feed) reportMute(ctx context.Context, e bridge.MuteAsked) error {
	isNews := !e.Repeated || !f.instructed && f.hasCall()
	if !e.Enforced || !isNews || !f.keepsButtonOn() || !f.isMuted() || f.shown != unrestricted {
		return nil
	}
	return f.show(ctx, Notice{Topic: Mute, Value: bridge.JoinNotices(bridge.Sentences, bridge.NewNotice("notice.muted"), f.takeStep())})
}

// takeStep returns the step with which the user of a client that keeps its button on is heard again.
func (f *Feed) takeStep() bridge.Notice {
	f.instructed = f.hasCall()
	switch {
	case !f.self.Shows.Has(bridge.NoUnmuteSignal):
		return bridge.NewNotice("notice.microphone.switchOrJoin")
	case !f.instructed:
		return bridge.NewNotice("notice.microphone.pauseInCall")
	}
	return bridge.NewNotice("notice.microphone.pause")
}

// updateRestriction is reportRestriction, but waits for the track's event that follows the end of the rule.
func (f *Feed) updateRestriction(ctx context.Context) error {
	if f.shown == disabled && f.findRestriction() == forced {
		f.after(liftTime, f.reportRestriction)
		return nil
	}
	return f.reportRestriction(ctx)
}

// reportRestriction shows a notice if the restriction differs from that of the last one.
func (f *Feed) reportRestriction(ctx context.Context) error {
	was, is := f.shown, f.findRestriction()
	if is == was || f.waiting || f.self.Kind.Hidden() {
		return nil
	}
	f.shown = is
	n := Notice{Topic: ForcedMute, Value: bridge.NewNotice("notice.forcedMute.ended")}
	switch {
	case is == disabled:
		return f.show(ctx, startState(Microphones, bridge.NewNotice("notice.microphones.disabled")))
	case was == disabled && f.self.IsRemote(): // its client is unknown
		return f.show(ctx, endState(Microphones, "notice.microphones.enabled"))
	case was == disabled:
		n = endState(Microphones, "notice.microphones.ended")
	case is == forced:
		n.Value = bridge.Notice{}
	case f.isMuted() && f.keepsButtonOn():
		n.Topic = Mute
	}
	n.Value = bridge.JoinNotices(bridge.Sentences, n.Value, f.describeMicrophone())
	return f.show(ctx, n)
}

// describeMicrophone says whether the user is heard after a change of the restriction. It is zero without a microphone.
func (f *Feed) describeMicrophone() bridge.Notice {
	switch isMuted := f.isMuted(); {
	case f.shown == forced:
		return bridge.NewNotice("notice.forcedMute")
	case !isMuted && f.audio == bridge.Absent:
		return bridge.Notice{}
	case !isMuted && (f.audio == bridge.Live || f.self.Shows.Has(bridge.NoUnmuteSignal)):
		return bridge.NewNotice("notice.microphone.heard")
	case !f.keepsButtonOn():
		return bridge.NewNotice("notice.microphone.muted")
	}
	return bridge.JoinNotices(bridge.Sentences, bridge.NewNotice("notice.microphone.muted"), f.takeStep())
}
