package livekit

import (
	"context"
	"time"

	"dragoman/bridge"
)

// A client that republishes a track which a moderator has turned off gets that decision immediately. livekit-client may not
// have registered the track by then. It ignores the message, and responds to the track's muted state with an unmute.

const (
	registerTime = time.Second     // after which the message is sent again
	echoTime     = 5 * time.Second // for which an unmute is automatic, unless the client has confirmed the mute
)

// repeatMute handles bridge.MuteAsked.Repeated. syncMute has sent the first message.
func (u *uplink) repeatMute(e bridge.MuteAsked) {
	t := u.findTrack(func(t *track) bool { return t.pub.id == e.Publication && t.kind == e.Track })
	if t == nil {
		return
	}
	t.echoDue = time.Now().Add(echoTime)
	u.scheduleSecondMute(t)
}

// scheduleSecondMute sends the mute again after registerTime, unless the client has responded.
func (u *uplink) scheduleSecondMute(t *track) {
	u.conn().After(registerTime, func(context.Context) error {
		if !t.muteAsked {
			return nil
		}
		return u.muteClient(t)
	})
}

func (t *track) awaitsEcho() bool { return t.muteAsked && time.Now().Before(t.echoDue) }

// repeatStop sends track_unpublished again if the client still offers a screen that a moderator has stopped.
func (u *uplink) repeatStop(t *track) {
	isStopped := func() bool { return u.membership.session.TurnedOff().Has(bridge.ScreenShare) }
	if t.pub.src != bridge.Screen || !isStopped() {
		return
	}
	u.screenStopped = true
	u.conn().After(registerTime, func(context.Context) error {
		if !isStopped() {
			return nil
		}
		return u.sendUnpublished(t.info.Sid)
	})
}

// confirmStop detects the offer with which the client has removed a stopped screen.
func (u *uplink) confirmStop(ctx context.Context) {
	if u.screenStopped && len(u.unmatched) == 0 {
		u.screenStopped = false
		u.membership.session.ConfirmOff(ctx, bridge.ScreenShare)
	}
}
