package sip

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// meeting is the state of a call in a room.
type meeting struct {
	self         bridge.Participant // zero in the entry room
	waiting      bool
	pub          bridge.PublicationID
	audio        bridge.TrackState // of pub
	feed         dialects.RoomFeed
	room         bridge.Info // only the fields about recording and streaming
	recording    bool        // the caller knows of a recording
	public       publicStream
	hasAgent     bool        // the caller knows that a dispatched agent listens
	noticeQueued bool        // the notice of a recording has not been played to its end
	closingTimer *time.Timer // fires a minute before the breakout rooms end
}

func (c *call) onMoved(ctx context.Context, e bridge.SessionMoved) {
	switch {
	case e.Title != "":
		c.enterRoom(ctx, e.At, promptJoined)
	case e.At.Group.ID.IsZero():
		c.enterRoom(ctx, e.At, promptMainRoom)
	default:
		c.enterRoom(ctx, e.At, promptBreakout)
	}
}

// enterRoom replaces the call's view of its room.
func (c *call) enterRoom(ctx context.Context, at bridge.Snapshot, greeting string) {
	c.self, c.waiting, c.recording, c.public = at.Self, at.Waiting, at.Room.IsRecorded(), publicStream{}
	c.room = bridge.Info{Settings: bridge.Settings{Consent: at.Room.Consent}, Recording: at.Room.Recording, Stream: at.Room.Stream}
	c.feed.Detach()
	if c.restarting {
		defer c.play(promptRestart) // the keys of the PIN or the greeting may have cut it off
	}
	if c.waiting {
		c.interrupt(promptWaiting)
		return
	}
	c.feed.Load(at)
	c.scheduleClosingPrompt(at.Room.Breakouts)
	c.logFeedError(c.feed.Attach(c.peer, bridge.SendOptions{NoVideo: true}))
	for _, p := range at.Publications {
		c.followOwnAudio(p.ID, p.Audio)
	}
	if c.interrupt(); c.recording {
		c.playRecordingNotice(ctx)
	}
	c.announceChanges(ctx)
	c.hasAgent = false
	c.announceAgents(at.Room)
	first := c.pub.IsZero()
	_ = c.publish(ctx, !first || c.server.cfg.StartMuted && !c.byRule) // a listener cannot publish
	if c.byRule && greeting == promptJoined {
		return // the application greets its caller
	}
	if c.play(greeting); c.audio != bridge.Live {
		c.play(promptMuted)
	}
	if first {
		c.play(promptHelp)
	}
}

func (c *call) onRoomEvent(ctx context.Context, e bridge.Event) {
	c.logFeedError(c.feed.Observe(e))
	c.observeAgents(e)
	c.observeBreakouts(e)
	switch e := e.(type) {
	case bridge.Published:
		c.followOwnAudio(e.Pub.ID, e.Pub.Audio)
	case bridge.PublicationChanged:
		c.followOwnAudio(e.Pub.ID, e.Pub.Audio)
	case bridge.Unpublished:
		c.followOwnAudio(e.Pub.ID, bridge.Absent)
	case bridge.Changed:
		c.onChanged(ctx, e.P)
		c.announceChanges(ctx)
	case bridge.RoomChanged:
		c.room.Stream = e.Room.Stream
		c.announceChanges(ctx)
	case bridge.MuteAsked:
		if e.Track == bridge.Audio && c.audio == bridge.Live {
			c.setMuted(ctx, true)
		}
	case bridge.Recording:
		c.room.Recording = e.On
		c.announceChanges(ctx)
	case bridge.Admitted:
		c.refuseJoin(c.session.Enter(ctx))
	case bridge.Entered:
		c.enterRoom(ctx, e.At, promptJoined)
	case bridge.Knocked:
		if e.P.ID == c.self.ID && !e.Gone {
			c.returnToWaitingRoom(ctx)
		}
	}
}

func (c *call) observeBreakouts(e bridge.Event) {
	if changed, ok := e.(bridge.RoomChanged); ok && !c.waiting {
		c.scheduleClosingPrompt(changed.Room.Breakouts)
	}
}

func (c *call) scheduleClosingPrompt(b *bridge.Breakouts) {
	c.closingTimer.Stop()
	if b.IsOpen() && time.Until(b.Ends) > time.Minute {
		c.closingTimer.Reset(time.Until(b.Ends) - time.Minute)
	}
}

// returnToWaitingRoom replaces the peer, which the session has closed.
func (c *call) returnToWaitingRoom(ctx context.Context) {
	c.waiting, c.public = true, publicStream{}
	c.closingTimer.Stop()
	c.feed.Detach()
	if slices.Contains(c.session.Peers(), c.peer) {
		return
	}
	c.pub, c.audio = bridge.PublicationID{}, bridge.Absent
	if err := c.connect(ctx); err != nil {
		c.end(bridge.MessageOf(err))
		return
	}
	c.needsOffer = true
	c.offerIfNeeded(ctx)
	c.play(promptWaiting)
}

func (c *call) logFeedError(err error) {
	if err != nil {
		c.log.Warn("could not update the caller's audio mix", "err", err)
	}
}

// followOwnAudio applies a publication's audio state, if the publication is the caller's.
func (c *call) followOwnAudio(id bridge.PublicationID, is bridge.TrackState) {
	if id == c.pub {
		c.setAudioState(is)
	}
}

// setAudioState announces a change of the caller's microphone.
func (c *call) setAudioState(is bridge.TrackState) {
	was := c.audio
	switch c.audio = is; {
	case is == was:
	case is == bridge.Live:
		c.interrupt(promptUnmuted)
	case is == bridge.ForceMuted:
		c.play(promptForceMuted)
	case was == bridge.ForceMuted && is == bridge.Muted:
		c.play(promptHelp) // the caller may unmute again
	case was == bridge.Live:
		c.play(promptMuted)
	}
}

func (c *call) onChanged(ctx context.Context, p bridge.Participant) {
	if p.ID != c.self.ID {
		return
	}
	was := c.self
	c.self = p
	if p.Hand.IsZero() && !was.Hand.IsZero() {
		c.play(promptHandDown)
	}
	if p.Can != was.Can && !c.waiting {
		_ = c.publish(ctx, true) // a listener cannot publish
	}
}

func (c *call) onRecording(ctx context.Context, on bool) {
	if c.recording = on; on {
		c.playRecordingNotice(ctx)
	} else {
		c.play(promptRecordingOff)
	}
}

// publish announces the caller's audio, unless it is published.
func (c *call) publish(ctx context.Context, muted bool) error {
	if c.audio != bridge.Absent {
		return nil
	}
	if c.pub.IsZero() {
		c.pub = bridge.NewPublicationID()
	}
	p := bridge.Publication{ID: c.pub, Source: bridge.Camera, Audio: bridge.Live}
	if muted {
		p.Audio = bridge.Muted
	}
	err := c.peer.Receive(p.ID, p.Source)
	if err == nil {
		err = c.session.Do(ctx, bridge.Publish{Publication: p})
	}
	if err == nil {
		c.audio = p.Audio
	}
	return err
}

func (c *call) onMeetingKey(ctx context.Context, key bridge.Secret) {
	if c.self.ID.IsZero() || c.waiting {
		return
	}
	if c.byRule && !c.forwardKey(ctx, key) {
		return
	}
	switch key {
	case "0":
		c.interrupt()
	case "*":
		c.interrupt(promptHelp)
	case "1":
		c.interrupt()
		c.setMuted(ctx, c.audio == bridge.Live)
	case "2":
		c.toggleHand(ctx)
	case "3":
		c.setConsent(ctx, bridge.ConsentYes, promptConsentYes)
	case "4":
		c.setConsent(ctx, bridge.ConsentNo, promptConsentNo)
	}
}

// forwardKey passes a key to the application behind a dispatch rule, and reports whether the key keeps its function.
// The application's menus use all keys, so only unmuting and consent remain.
func (c *call) forwardKey(ctx context.Context, key bridge.Secret) bool {
	_ = c.session.Do(ctx, bridge.Send{Topic: dialects.TopicKey, Data: []byte(key)}) // the caller may lack the permission
	return key == "1" && c.audio != bridge.Live || key == "3" || key == "4"
}

func (c *call) setMuted(ctx context.Context, muted bool) {
	err := c.publish(ctx, true)
	if err == nil {
		err = c.session.Do(ctx, bridge.SetTrack{ID: c.pub, Track: bridge.Audio, Muted: muted})
	}
	switch {
	case err != nil && c.audio == bridge.ForceMuted:
		c.play(promptForceMuted)
	case err != nil:
		c.play(promptNotAllowed)
	case muted:
		c.setAudioState(bridge.Muted)
	default:
		c.setAudioState(bridge.Live)
	}
}

func (c *call) toggleHand(ctx context.Context) {
	up := c.self.Hand.IsZero()
	switch err := c.session.Do(ctx, bridge.RaiseHand{Up: up}); {
	case err != nil:
		c.interrupt(promptNotAllowed)
	case up:
		c.self.Hand = time.Now()
		c.interrupt(promptHandUp)
	default:
		c.self.Hand = time.Time{}
		c.interrupt(promptHandDown)
	}
}

// setConsent answers the notice of a recording or a stream. Without one the keys have no function.
func (c *call) setConsent(ctx context.Context, answer bridge.Consent, confirmation string) {
	command := bridge.SetConsent{Consent: answer}
	if c.noticeQueued { // a yes during the notice of a recording is not meant for the stream
		command.Scope = bridge.ForRecordings
	}
	switch {
	case !c.room.Recording:
	case c.session.Do(ctx, command) != nil:
		c.interrupt(promptNotAllowed)
	default:
		c.noticeQueued, c.public.queued = false, false // the confirmations say the same
		if c.interrupt(); c.recording {
			c.play(confirmation)
		}
		if c.room.IsStreamed() {
			c.repeatStreamNotice(command)
		}
	}
}
