package spreed

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects/notice"
	"dragoman/dialects/spreed/wire"
)

// The server receives no media from a lone client, from a screen that only Spreed clients view, or from the direct calls
// of peers: relay. This file brings that media to the server while the room is being recorded (DECISIONS.md 20).

// attrReroutes marks a session whose handler routes calls through the server for a recording or a mute. Both handlers of
// a call must agree on its route, and only nodes with peers: relay reroute.
const attrReroutes = "spreed/reroutes"

// recorderName is the name of the member that a client calls to be recorded.
const recorderName bridge.NoticeKind = "notice.spreed.recorder"

// relayRecording is a meeting's state for recording media that would bypass the server.
type relayRecording struct {
	running  bool                // the room is being recorded or streamed
	rerouted bool                // manual calls go through the server
	recorder *bridge.Participant // a member that only this client sees; nil if there is none
}

// callsDirectly reports whether the call with a member bypasses the server. A participant who may not publish always
// goes through the server, which enforces that.
func (m *meeting) callsDirectly(x *member) bool {
	relayed := !x.virtual() && m.handler.cfg.Peers == peersRelay
	bothMayTalk := mayTalk(m.self.Can) && mayTalk(x.Can)
	if !relayed || !bothMayTalk || m.isMutedCall(x) {
		return false
	}
	// A rerouted call continues after the recording.
	return m.key.automatic() || x.Attrs[attrReroutes] == "" || !m.relay.rerouted && m.calls.conns[x.ID] == nil
}

// noteDirectCall records a call whose SDP is forwarded. Its client is not idle, so the server must not call it: the offer
// would collide with the client's own. m is nil outside a room.
func (m *meeting) noteDirectCall(ctx context.Context, r route, d wire.Description) {
	if r.member != nil && d.Token == "" {
		m.pinMember(r.member).direct = true
		m.calls.up.watchMutes(ctx)
	}
}

// recordedRoom returns the room with the state of the last Recording event.
func (m *meeting) recordedRoom() bridge.Info {
	room := m.room
	room.Recording = m.relay.running
	return room
}

// isRecorded reports whether a running recording includes the client.
func (m *meeting) isRecorded() bool {
	return m.recordedRoom().Records(m.self) && m.room.Subjects.Includes(m.self.ID)
}

// isStreamed reports whether a public stream includes the client's media, or is about to.
func (m *meeting) isStreamed() bool { return m.isPublic() && m.recordedRoom().WillStream(m.self) }

// isRecorder reports whether x is the member that the client calls to be recorded.
func (m *meeting) isRecorder(x *member) bool {
	return m.relay.recorder != nil && m.relay.recorder.ID == x.ID
}

// syncRelay adapts the client's calls and their audience to the state of the recording and to mutes.
func (m *meeting) syncRelay(ctx context.Context) error {
	m.announceMute(ctx)
	m.syncAudience(ctx)
	switch {
	case m.handler.closed: // a client that reconnects catches up in sendWelcome
		return nil
	case m.handler.cfg.Peers != peersRelay || m.key.automatic():
		return m.syncRecorder(ctx)
	case m.recordedRoom().IsRecorded() && !m.relay.rerouted: // a stream gets no private call
		return m.rerouteCalls()
	}
	m.relay.rerouted = m.recordedRoom().IsRecorded()
	return m.syncRecorder(ctx)
}

// cameraNeedsRecorder reports whether no other call brings the client's camera to the server. In a room with manual
// calls, a client without a call captures no media.
func (m *meeting) cameraNeedsRecorder() bool {
	switch {
	case !m.key.automatic() || !m.calls.up.allowed():
		return false
	case m.handler.cfg.Peers == peersRelay:
		return true
	case m.relay.recorder == nil:
		return m.countVisible() == 0
	}
	// The recorder stays until another call can take over, so that the recording has no gap.
	return !slices.ContainsFunc(m.calls.order, func(l *peerConn) bool { return l.connected && l.receiving && !m.isRecorder(l.remote) })
}

// screenNeedsRecorder reports whether the client shares a screen that the server fetches for no other member.
func (m *meeting) screenNeedsRecorder() bool {
	p := m.screens.own
	return p != nil && m.self.Can.Has(bridge.PublishScreen) && (p.via == nil || m.isRecorder(p.via))
}

// syncRecorder adds or removes the member that the client calls to be recorded.
func (m *meeting) syncRecorder(ctx context.Context) error {
	wanted := (m.isCaptured() || m.isStreamed()) && (m.cameraNeedsRecorder() || m.screenNeedsRecorder())
	switch was := m.relay.recorder; {
	case wanted && was == nil:
		name := recorderName
		if !m.isCaptured() {
			name = "notice.spreed.stream"
		}
		p := notice.NewMarker(m.handler.conn, bridge.NewNotice(name))
		m.relay.recorder = &p
		return m.announceMember(ctx, m.addMember(p, false))
	case !wanted && was != nil:
		m.relay.recorder = nil
		if x := m.members.Get(was.ID); x != nil {
			defer m.screens.unpublishIdle(ctx)
			return m.removeMember(ctx, x, wire.Soft)
		}
	}
	return nil
}

// rerouteCalls ends the direct calls in a room with manual calls. The server does not know which of them exist; clients
// ignore a Bye without a call.
func (m *meeting) rerouteCalls() error {
	ended := false
	for _, x := range m.listVisible() {
		if m.callsDirectly(x) && x.Attrs[attrReroutes] != "" {
			ended = true
			if err := m.calls.sendBye(x, ""); err != nil {
				return err
			}
		}
	}
	m.relay.rerouted = true
	if !ended || !m.handler.cfg.Notes {
		return nil
	}
	return m.sendNotice(bridge.NewNotice("notice.spreed.relayedForRecording"))
}
