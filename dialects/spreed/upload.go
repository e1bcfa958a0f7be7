package spreed

import (
	"context"

	"dragoman/bridge"
)

// upload is the client's camera and microphone. The client sends them on every leg; we take them
// from one, and switch when that ends (PROTOCOL.md 14.9).
//
// Legs cannot be renegotiated, so spares must be set up to receive from the start. They receive
// into an unannounced publication until their turn comes. Further legs are answered sendonly to
// save the client's uplink. Legs that we offer always receive: the client adds its tracks before
// it reads the offer, and would renegotiate at once if they had no m-line.
type upload struct {
	m   *meeting
	id  bridge.PublicationID
	on  *leg // nil: nothing is taken
	now bridge.Publication
	off [2]bool // per bridge.Track: nothing comes
	// cancels the wait for the second track; may be nil
	late func()
}

// spares is how many legs are kept ready to take over the upload.
const spares = 2

func newUpload(m *meeting) upload {
	return upload{m: m, id: bridge.NewPublicationID(), off: [2]bool{true, true}}
}

func (u *upload) allowed() bool {
	return u.m.self.Can&(bridge.PublishAudio|bridge.PublishVideo) != 0
}

// prepare decides before a leg is negotiated what the client is to send on it.
func (u *upload) prepare(ctx context.Context, l *leg) {
	switch {
	case !u.allowed():
		return
	case u.on == nil:
		u.take(ctx, l)
		return
	}
	others := 0
	for _, o := range u.m.calls.order {
		if o.takes && o != u.on {
			others++
		}
	}
	if others >= spares && u.m.key.automatic() && l.state != legOffered {
		return // another can be called anew when it comes to that
	}
	u.hold(l)
}

// hold makes a leg a spare.
func (u *upload) hold(l *leg) {
	id := bridge.NewPublicationID()
	if err := l.peer.Receive(id, bridge.Camera); err != nil {
		_ = u.m.s.ignoreRefusal(err)
		return
	}
	l.spare, l.takes = id, true
}

// chooseLeg chooses the leg to take the upload from. It prefers a connected one, then the current one,
// then the oldest.
func (u *upload) chooseLeg(ctx context.Context) {
	if !u.allowed() {
		u.on = nil
		return
	}
	var best *leg
	for _, l := range u.m.calls.order {
		better := best == nil || l.connected && !best.connected || l == u.on && l.connected == best.connected
		if l.takes && better {
			best = l
		}
	}
	switch {
	case best != nil && best != u.on:
		u.take(ctx, best)
	case best == nil:
		u.on = nil
		u.silence(ctx)
		u.revive()
	}
}

// take takes the upload on a leg from now on.
func (u *upload) take(ctx context.Context, l *leg) {
	if !l.spare.IsZero() {
		_ = u.m.s.ignoreRefusal(l.peer.Drop(l.spare))
		l.spare = bridge.PublicationID{}
	}
	if err := l.peer.Receive(u.id, bridge.Camera); err != nil {
		_ = u.m.s.ignoreRefusal(err)
		return
	}
	old := u.on
	u.on, l.takes = l, true
	if old != nil && old != l && old.takes { // it may come back
		_ = u.m.s.ignoreRefusal(old.peer.Drop(u.id))
		u.hold(old)
	}
	off := [2]bool{u.off[0] && !l.live[0], u.off[1] && !l.live[1]}
	if off != u.off {
		u.off = off
		_ = u.m.s.reportFailure(u.tell(ctx))
	}
}

// revive redials a leg when the client sends on none.
func (u *upload) revive() {
	k := &u.m.calls
	k.s().after(redialFirst, func(ctx context.Context) error {
		if u.on != nil || k.s().at != u.m || !u.allowed() {
			return nil
		}
		for _, l := range k.order {
			if l.state == legUp {
				return k.renew(ctx, l)
			}
		}
		return nil
	})
}

// tell makes known what the client publishes.
func (u *upload) tell(ctx context.Context) error {
	u.stopWaiting()
	return u.m.session.Do(ctx, bridge.Publish{Publication: bridge.Publication{
		ID: u.id, Source: bridge.Camera, Audio: u.track(bridge.Audio), Video: u.track(bridge.Video),
	}})
}

func (u *upload) track(t bridge.Track) bridge.TrackState {
	may := [...]bridge.Permissions{bridge.Audio: bridge.PublishAudio, bridge.Video: bridge.PublishVideo}
	switch was := u.now.State(t); {
	case u.off[t] || !u.m.self.Can.Has(may[t]):
		return bridge.Absent
	case was == bridge.Muted || was == bridge.ForceMuted:
		return bridge.Muted // the room knows better
	}
	return bridge.Live
}

// heard handles a track of the client that starts or stops on a leg.
func (u *upload) heard(ctx context.Context, l *leg, e bridge.PeerTrack) error {
	if e.Track > bridge.Video || e.Pub != u.id && e.Pub != l.spare {
		return nil
	}
	l.live[e.Track] = e.Live
	if l != u.on || u.off[e.Track] != e.Live {
		return nil
	}
	first := u.off[bridge.Audio] && u.off[bridge.Video]
	u.off[e.Track] = !e.Live
	if first {
		u.wait()
		return nil
	}
	return u.m.s.reportFailure(u.tell(ctx))
}

// wait delays publishing the first track until the second may have come. Clients of some dialects
// reconnect at each change.
func (u *upload) wait() {
	u.late = u.m.s.after(otherTime, func(ctx context.Context) error {
		if u.m.s.at != u.m {
			return nil
		}
		return u.m.s.reportFailure(u.tell(ctx))
	})
}

// stopWaiting ends waiting.
func (u *upload) stopWaiting() {
	if u.late != nil {
		u.late()
		u.late = nil
	}
}

// attach resumes after a reconnect.
func (u *upload) attach(ctx context.Context) {
	if u.late != nil { // the timer has gone with the last connection
		u.late = nil
		_ = u.m.s.reportFailure(u.tell(ctx))
	}
}

// silence says that nothing comes any more: the client has hung up everywhere.
func (u *upload) silence(ctx context.Context) {
	if u.off[bridge.Audio] && u.off[bridge.Video] || u.m.s.at != u.m {
		return
	}
	u.off = [2]bool{true, true}
	_ = u.m.s.reportFailure(u.tell(ctx))
}

// changed records the room's view of the publication.
func (u *upload) changed(p bridge.Publication) {
	if p.ID == u.id {
		u.now = p
	}
}

// unpublished: a moderator has ended the stream. It is told again with the next
// track.
func (u *upload) unpublished(p bridge.Publication) {
	if p.ID == u.id {
		u.stopWaiting()
		u.now, u.off = bridge.Publication{}, [2]bool{true, true}
	}
}
