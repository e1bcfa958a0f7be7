package walk

import (
	"errors"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
)

// viewUplink follows dialects/lobby/page/uplink.js. Closing it replaces it by a new one.
type viewUplink struct {
	peer     *clientPeer // nil until the server has answered
	busy     bool
	declared *[2]bridge.TrackState // nil: unknown
}

func (v *meetingView) hasButton(d device) bool { return d != microphone || !v.isBlocked() }

func (v *meetingView) isBlocked() bool {
	for _, s := range v.streams {
		if s.Owner == v.self && s.Audio == bridge.ForceMuted {
			return true
		}
	}
	return v.disabled
}

// muteIfBlocked follows controls.js.
func (v *meetingView) muteIfBlocked() {
	if v.online && v.sends[microphone] && v.isBlocked() {
		v.turnOff(microphone)
	}
}

func (v *meetingView) press(d device) {
	if v.sends[d] {
		v.turnOff(d)
		return
	}
	v.sends[d] = true
	v.syncUplinks()
}

func (v *meetingView) turnOff(d device) {
	if d == screen && v.sends[d] {
		v.uplinks[bridge.Screen] = &viewUplink{}
	}
	v.sends[d] = false
	v.syncUplinks()
}

func (v *meetingView) stopSending(source bridge.Source) {
	if source == bridge.Screen {
		v.turnOff(screen)
		return
	}
	v.uplinks[source] = &viewUplink{}
	v.turnOff(microphone)
	v.turnOff(camera)
}

// restoreUplinks follows a snapshot. The page publishes its devices in the state that they had before.
func (v *meetingView) restoreUplinks(resumed, mayShare bool) {
	for source, up := range v.uplinks {
		if !resumed || up.peer == nil || up.peer.server.Load().Closed() {
			v.uplinks[source] = &viewUplink{}
		}
	}
	if !mayShare {
		v.turnOff(screen)
	}
	v.syncUplinks()
}

func (v *meetingView) syncUplinks() {
	for source, up := range v.uplinks {
		if !up.busy {
			up.busy = true
			states := v.trackStates(bridge.Source(source)) // the page reads them before its next message
			v.spawn(func() { v.syncUplink(up, bridge.Source(source), states) })
		}
	}
}

func (v *meetingView) trackStates(source bridge.Source) [2]bridge.TrackState {
	state := map[bool]bridge.TrackState{true: bridge.Live, false: bridge.Muted}
	if source == bridge.Screen {
		return [2]bridge.TrackState{bridge.Video: state[v.sends[screen]]}
	}
	return [2]bridge.TrackState{bridge.Audio: state[v.sends[microphone]], bridge.Video: state[v.sends[camera]]}
}

func (v *meetingView) syncUplink(up *viewUplink, source bridge.Source, states [2]bridge.TrackState) {
	defer func() { up.busy = false }()
	for ; v.online && up == v.uplinks[source] && (up.declared == nil || *up.declared != v.trackStates(source)); states = v.trackStates(source) {
		up.declared = new(states)
		err := v.declare(up, source, states)
		refusal, refused := errors.AsType[*driver.Refused](err)
		switch {
		case err == nil || up != v.uplinks[source]:
		case refused && refusal.Code != "unavailable" && refusal.Code != "closed":
			v.stopSending(source)
		default:
			up.declared = nil
			time.AfterFunc(2*time.Second, func() { v.locked(v.syncUplinks) })
			return
		}
	}
}

func (v *meetingView) declare(up *viewUplink, source bridge.Source, states [2]bridge.TrackState) error {
	fields := object{"screen": source == bridge.Screen, "audio": states[bridge.Audio], "video": states[bridge.Video]}
	switch {
	case up.peer != nil:
		return v.request("tracks", fields)
	case states[bridge.Audio] != bridge.Live && states[bridge.Video] != bridge.Live:
		v.client.Post("unpublish", fields)
		return nil
	}
	peer := v.newClientPeer()
	fields["sdp"], _ = peer.Offer(v.ctx)
	reply, err := v.fetchReply("publish", fields)
	if err == nil {
		up.peer = peer
		peer.Accept(v.ctx, decode[struct{ SDP string }](reply.Data).SDP)
	}
	return err
}
