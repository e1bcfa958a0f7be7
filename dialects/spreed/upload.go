package spreed

import (
	"context"

	"dragoman/bridge"
)

// upload is the client's camera and microphone. The client sends them on every peer connection. The server
// publishes them from one, the source, and switches to another when the source closes (PROTOCOL.md 14.9).
//
// Connections cannot be renegotiated, so spares must be set up to receive from the start. The best spare is the
// standby: the next source, and meanwhile the low layer for slow viewers. Further connections are answered sendonly to
// save the client's uplink bandwidth. Connections that the server offers always receive: the client adds its tracks
// before it reads the offer, and would renegotiate immediately if they had no m-line.
type upload struct {
	meeting  *meeting
	id       bridge.PublicationID
	source   *peerConn // nil if no connection is the source
	standby  *peerConn // may be nil
	now      bridge.Publication
	audience *bridge.Audience // as last published
	off      [2]bool          // no packets arrive, indexed by bridge.Track
	// late cancels the wait for the second track. It may be nil.
	late func()

	watching bool    // see watchMutes
	standIn  [2]bool // the track is muted only because of watchMutes, indexed by bridge.Track
}

// spares is the number of connections that are kept ready to become the source.
const spares = 2

func newUpload(m *meeting) upload {
	return upload{meeting: m, id: bridge.NewPublicationID(), off: [2]bool{true, true}}
}

func (u *upload) allowed() bool {
	return u.meeting.self.Can&(bridge.PublishAudio|bridge.PublishVideo) != 0
}

// prepare decides, before l is negotiated, whether the client sends media on it.
func (u *upload) prepare(l *peerConn) {
	switch {
	case !u.allowed():
		return
	case u.source == nil:
		u.setSource(l)
		return
	}
	others := 0
	for _, o := range u.meeting.calls.order {
		if o.receiving && o != u.source && (o.roomCodec || !l.roomCodec) {
			others++
		}
	}
	if others >= spares && u.meeting.key.automatic() && l.state != stateOffered {
		return // if more spares are needed later, a call can be replaced
	}
	u.makeSpare(l, false)
}

// makeSpare makes l receive the client's media without being the source.
func (u *upload) makeSpare(l *peerConn, standby bool) {
	if err := l.peer.ReceiveSpare(u.id, standby); err != nil {
		_ = u.meeting.handler.ignoreRefusal(err)
		return
	}
	l.receiving = true
}

// chooseSource selects the source and the standby.
func (u *upload) chooseSource(ctx context.Context) {
	if !u.allowed() {
		u.source = nil
		return
	}
	switch best := u.findBest(nil); {
	case best == nil:
		u.source = nil
		u.markTracksOff(ctx)
		u.redialForSource()
	case best != u.source:
		u.setSource(best)
	}
	u.setStandby(u.findBest(u.source))
}

// findBest returns the best receiving connection other than except, or nil. It prefers a connected one, then one with
// the room's codec, then the source, then the standby, then the oldest.
func (u *upload) findBest(except *peerConn) (best *peerConn) {
	for _, l := range u.meeting.calls.order {
		if l.receiving && l != except && (best == nil || u.isBetterSource(l, best)) {
			best = l
		}
	}
	return best
}

// isBetterSource reports whether l is a better source than an older connection.
func (u *upload) isBetterSource(l, older *peerConn) bool {
	switch {
	case l.connected != older.connected:
		return l.connected
	case l.roomCodec != older.roomCodec:
		return l.roomCodec
	}
	return l == u.source || l == u.standby && older != u.source
}

// setSource makes l the source of the upload. The engine then reports the tracks that already arrive on l.
func (u *upload) setSource(l *peerConn) {
	if err := l.peer.Receive(u.id, bridge.Camera); err != nil {
		_ = u.meeting.handler.ignoreRefusal(err)
		return
	}
	old := u.source
	u.source, l.receiving = l, true
	if old != nil && old != l && old.receiving { // the old source may recover
		u.makeSpare(old, false)
	}
}

// setStandby makes l the standby. l may be nil.
func (u *upload) setStandby(l *peerConn) {
	old := u.standby
	if l == old {
		return
	}
	u.standby = l
	if old != nil && old != u.source && old.receiving {
		u.makeSpare(old, false)
	}
	if l != nil {
		u.makeSpare(l, true)
	}
}

// redialForSource replaces a call if the client sends media on none of its connections.
func (u *upload) redialForSource() {
	cs := &u.meeting.calls
	cs.handler().after(firstRedialDelay, func(ctx context.Context) error {
		if u.source != nil || cs.handler().meeting != u.meeting || !u.allowed() {
			return nil
		}
		for _, l := range cs.order {
			if l.state == stateNegotiated {
				return cs.replaceCall(ctx, l)
			}
		}
		return nil
	})
}

// publishState publishes the upload's current track states in the room.
func (u *upload) publishState(ctx context.Context) error {
	u.stopWaiting()
	for _, p := range u.meeting.session.Published() { // a repeated mute would outlast an unmute that has just been detected
		if p.ID == u.id && p.Audio == bridge.Live {
			u.now.Audio = bridge.Live
		}
	}
	for t, off := range u.off {
		u.standIn[t] = u.standIn[t] || u.watching && off
	}
	audience := u.meeting.audience()
	err := u.meeting.session.Do(ctx, bridge.Publish{Publication: bridge.Publication{
		ID: u.id, Source: bridge.Camera, Audio: u.track(bridge.Audio), Video: u.track(bridge.Video), Audience: audience,
	}})
	if err == nil {
		u.audience = audience
	}
	return err
}

// setAudience publishes the camera again if the room has it with another audience.
func (u *upload) setAudience(ctx context.Context, audience *bridge.Audience) error {
	if _, isPublished := u.meeting.streams[u.id]; !isPublished || !u.allowed() || audience.Equal(u.audience) {
		return nil
	}
	return u.publishState(ctx)
}

func (u *upload) track(t bridge.Track) bridge.TrackState {
	may := [...]bridge.Permissions{bridge.Audio: bridge.PublishAudio, bridge.Video: bridge.PublishVideo}
	switch was := u.now.State(t); {
	case u.off[t] && !u.watching || !u.meeting.self.Can.Has(may[t]):
		return bridge.Absent
	case u.off[t]:
		return bridge.Muted
	case !u.standIn[t] && (was == bridge.Muted || was == bridge.ForceMuted):
		return bridge.Muted // keep the mute that the room has recorded
	}
	return bridge.Live
}

// onTrack handles a track of the client that starts or stops on a peer connection.
func (u *upload) onTrack(ctx context.Context, l *peerConn, e bridge.PeerTrack) error {
	if e.Track > bridge.Video || e.Pub != u.id || l != u.source || u.off[e.Track] != e.Live {
		return nil
	}
	first := u.off[bridge.Audio] && u.off[bridge.Video]
	u.off[e.Track] = !e.Live
	if first {
		u.wait()
		return nil
	}
	return u.meeting.handler.reportFailure(u.publishState(ctx))
}

// wait delays publishing the first track until the second has had time to start. Clients of some
// dialects reconnect at each change.
func (u *upload) wait() {
	u.late = u.meeting.handler.after(secondTrackTimeout, func(ctx context.Context) error {
		if u.meeting.handler.meeting != u.meeting {
			return nil
		}
		return u.meeting.handler.reportFailure(u.publishState(ctx))
	})
}

// stopWaiting cancels the timer that wait has set.
func (u *upload) stopWaiting() {
	if u.late != nil {
		u.late()
		u.late = nil
	}
}

// attach resumes after a reconnect.
func (u *upload) attach(ctx context.Context) {
	if u.late != nil { // the timer ended with the previous connection
		u.late = nil
		_ = u.meeting.handler.reportFailure(u.publishState(ctx))
	}
}

// markTracksOff publishes both tracks as absent after the client has ended all its calls. Calls that a move has
// ended resume shortly, and clients of some dialects would reconnect twice.
func (u *upload) markTracksOff(ctx context.Context) {
	if u.off[bridge.Audio] && u.off[bridge.Video] || u.meeting.calls.moving || u.meeting.handler.meeting != u.meeting {
		return
	}
	u.off = [2]bool{true, true}
	_ = u.meeting.handler.reportFailure(u.publishState(ctx))
}

// changed records the room's view of the publication.
func (u *upload) changed(p bridge.Publication) {
	if p.ID == u.id {
		u.now = p
		for t, off := range u.off {
			u.standIn[t] = u.standIn[t] && (off || p.State(bridge.Track(t)) != bridge.Live)
		}
	}
}

// unpublished resets the upload after a moderator has unpublished it. It is published again when
// the next track starts.
func (u *upload) unpublished(p bridge.Publication) {
	if p.ID == u.id {
		u.stopWaiting()
		u.now, u.off = bridge.Publication{}, [2]bool{true, true}
		u.watching = false
	}
}
