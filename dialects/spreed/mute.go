package spreed

import (
	"context"

	"dragoman/bridge"
)

// With peers: relay, the server cannot drop the packets of a direct call. The calls of a client that a moderator has
// muted therefore go through the server until the client leaves (DECISIONS.md 22).

// attrMuted marks such a client. Both handlers of a call change its route when the attribute appears.
const attrMuted = "spreed/muted"

// watchMutes publishes the tracks that bypass the server as muted, because a room reports no forced mute of an absent
// track.
func (u *upload) watchMutes(ctx context.Context) {
	if !u.watching {
		u.watching = true
		u.meeting.publishCamera(ctx)
	}
}

// announceMute sets attrMuted once a moderator has muted the client. After a failure, the next event retries.
func (m *meeting) announceMute(ctx context.Context) {
	if m.handler.cfg.Peers != peersRelay || m.self.Attrs[attrMuted] != "" {
		return
	}
	p := m.streams[m.calls.up.id]
	isForced := p.Audio == bridge.ForceMuted || p.Video == bridge.ForceMuted || m.notices.IsMicrophoneDisabled()
	if m.muted = m.muted || isForced; m.muted {
		_ = m.handler.ignoreRefusal(m.session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrMuted: "1"}}))
	}
}

// isMutedCall reports whether a mute routes the call with a member through the server.
func (m *meeting) isMutedCall(x *member) bool {
	return x.Attrs[attrReroutes] != "" && (m.self.Attrs[attrMuted] != "" || x.Attrs[attrMuted] != "")
}

// escapesMute reports whether the call with a member stays direct, because its node has another value of peers.
func (m *meeting) escapesMute(x *member) bool {
	return m.callsDirectly(x) && x.Attrs[attrReroutes] == ""
}

// endMutedCalls ends the direct calls of a participant that has got attrMuted. It must run before the change is stored.
func (m *meeting) endMutedCalls(ctx context.Context, p bridge.Participant) error {
	if p.Attrs[attrMuted] == "" {
		return nil
	}
	ended, called := false, false
	for _, x := range m.listVisible() {
		involved := p.ID == m.self.ID || p.ID == x.ID
		if !involved || !m.callsDirectly(x) || m.escapesMute(x) {
			continue
		}
		ended, called = true, called || x.direct
		if err := m.calls.sendBye(x, ""); err != nil {
			return err
		}
	}
	switch {
	case ended && m.key.automatic():
		return m.calls.sendConference(ctx)
	case called && m.handler.cfg.Notes:
		return m.sendNotice(bridge.NewNotice("notice.spreed.relayedForMute"))
	}
	return nil
}

// resumeCamera unmutes the video when its forced mute is lifted. The client cannot signal an unmute.
func (m *meeting) resumeCamera(ctx context.Context, was, is bridge.Publication) {
	if u := &m.calls.up; is.ID == u.id && was.Video == bridge.ForceMuted && is.Video == bridge.Muted {
		u.standIn[bridge.Video] = true
		m.publishCamera(ctx)
	}
}

func isMutedScreen(p bridge.Publication) bool {
	return p.Source == bridge.Screen && p.Video == bridge.ForceMuted
}

// directPermissions returns a participant's permissions for token connections. A force-muted screen must not use them.
func (m *meeting) directPermissions(id bridge.ParticipantID, can bridge.Permissions) bridge.Permissions {
	for _, p := range m.streams {
		if p.Owner == id && isMutedScreen(p) {
			return can &^ bridge.PublishScreen
		}
	}
	return can
}

// endMutedScreen ends the peer-to-peer views of a screen that has become force-muted.
func (m *meeting) endMutedScreen(ctx context.Context, was, is bridge.Publication) error {
	switch x := m.members.Get(is.Owner); {
	case isMutedScreen(was) || !isMutedScreen(is):
	case x != nil:
		return m.restartRestrictedCalls(ctx, bridge.PublishScreen, 0, x)
	case is.Owner == m.self.ID && m.handler.cfg.Peers == peersRelay:
		return m.restartRestrictedCalls(ctx, bridge.PublishScreen, 0, m.listVisible()...)
	}
	return nil
}
