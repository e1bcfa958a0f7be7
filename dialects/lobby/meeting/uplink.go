package meeting

import (
	"cmp"
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects"
)

// uplink is the peer connection on which the page sends one source. The page offers both kinds once, so that opening a
// device later needs no negotiation.
type uplink struct {
	peer bridge.Peer
	pub  bridge.Publication // with the track states that the page has declared
}

// publish answers the page's offer, and replaces the source's publication.
func (ms *membership) publish(ctx context.Context, q request) error {
	ms.confirmMutes(ctx, q)
	if err := ms.closeUplink(ctx, q); err != nil {
		return err
	}
	peer, err := ms.session.Connect(ctx, bridge.PeerOptions{Simulcast: true})
	if err != nil {
		return err
	}
	up := &uplink{peer, bridge.Publication{ID: bridge.NewPublicationID(), Source: q.source(), Audio: q.Audio, Video: q.Video}}
	answer, err := up.negotiate(ctx, q.SDP)
	if err == nil {
		err = ms.session.Do(ctx, bridge.Publish{Publication: up.pub})
	}
	if err != nil {
		peer.Close()
		return err
	}
	ms.uplinks[q.source()] = up
	return ms.send("reply", fields{"id": q.ID, "peer": peer.ID(), "sdp": answer})
}

func (up *uplink) negotiate(ctx context.Context, offer bridge.SDP) (bridge.SDP, error) {
	if err := up.peer.Receive(up.pub.ID, up.pub.Source); err != nil {
		return "", err
	}
	for section := range sdpscan.Media(offer) {
		if up.pub.Layers == nil {
			up.pub.Layers = dialects.SimulcastLayers(section)
		}
	}
	return up.peer.Answer(ctx, offer)
}

// setTracks changes the states of a source's tracks. The room keeps a forced mute.
func (ms *membership) setTracks(ctx context.Context, q request) error {
	up := ms.uplinks[q.source()]
	if up == nil {
		return bridge.Errorf(bridge.NotFound, "the source is not published")
	}
	next := up.pub
	next.Audio, next.Video = q.Audio, q.Video
	ms.confirmMutes(ctx, q)
	err := ms.session.Repeat(ctx, bridge.Publish{Publication: next}, up.findRepeated(next))
	if err == nil {
		up.pub = next
	}
	return err
}

// findRepeated returns the device whose state the page only repeats while it changes the other one.
func (up *uplink) findRepeated(next bridge.Publication) bridge.Devices {
	switch sameAudio, sameVideo := next.Audio == up.pub.Audio, next.Video == up.pub.Video; {
	case sameAudio == sameVideo:
		return 0
	case sameAudio:
		return bridge.DeviceOf(next.Source, bridge.Audio)
	}
	return bridge.DeviceOf(next.Source, bridge.Video)
}

// confirmMutes reports the tracks that a request does not declare as live.
func (ms *membership) confirmMutes(ctx context.Context, q request) {
	for t, state := range [...]bridge.TrackState{bridge.Audio: q.Audio, bridge.Video: q.Video} {
		if state != bridge.Live {
			ms.session.ConfirmOff(ctx, bridge.DeviceOf(q.source(), bridge.Track(t)))
		}
	}
}

// unpublish also follows each snapshot, for a source that the page does not send.
func (ms *membership) unpublish(ctx context.Context, q request) error {
	ms.confirmMutes(ctx, q)
	if q.source() == bridge.Screen {
		ms.session.ConfirmOff(ctx, bridge.ScreenShare)
	}
	return ms.closeUplink(ctx, q)
}

func (ms *membership) closeUplink(ctx context.Context, q request) error {
	up := ms.uplinks[q.source()]
	if up == nil {
		return nil
	}
	ms.uplinks[q.source()] = nil
	defer up.peer.Close()
	return bridge.IgnoreCode(ms.session.Do(ctx, bridge.Unpublish{ID: up.pub.ID}), bridge.NotFound)
}

// revokeUplink closes an uplink whose publication the room has ended.
func (ms *membership) revokeUplink(up *uplink) error {
	ms.uplinks[up.pub.Source] = nil
	up.peer.Close()
	return ms.send("unpublished", fields{"screen": up.pub.Source == bridge.Screen})
}

// reportMutes notifies the page of the devices that a moderator has muted.
func (ms *membership) reportMutes(now bridge.Publication) error {
	up := ms.uplinks[bridge.Camera]
	if up == nil || up.pub.ID != now.ID {
		return nil
	}
	return ms.sendMutes(up.listMutes(now))
}

// listMutes returns the devices that are muted in the room, although the page has declared them as live.
func (up *uplink) listMutes(now bridge.Publication) (muted bridge.Devices) {
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		if up.pub.State(t) == bridge.Live && now.State(t) == bridge.Muted {
			muted |= bridge.DeviceOf(now.Source, t)
		}
	}
	return muted
}

func (ms *membership) sendMutes(muted bridge.Devices) (err error) {
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		if muted.Has(bridge.DeviceOf(bridge.Camera, t)) {
			err = cmp.Or(err, ms.sendMuted(t))
		}
	}
	return err
}

func (ms *membership) onMuteAsked(ctx context.Context, e bridge.MuteAsked) error {
	if up := ms.uplinks[e.Source]; up != nil && up.pub.State(e.Track) != bridge.Live {
		ms.session.ConfirmOff(ctx, bridge.DeviceOf(e.Source, e.Track)) // the page does not confirm a device that is already off
	}
	if e.Repeated {
		return nil // reportMutes has sent it
	}
	return ms.sendMuted(e.Track)
}

func (ms *membership) sendMuted(t bridge.Track) error {
	return ms.send("muted", fields{"kind": [...]string{bridge.Audio: "audio", bridge.Video: "video"}[t]})
}

// resumeUplinks reports the moderators' decisions that the page may have missed. It precedes the snapshot, after which the
// page publishes its devices again.
func (ms *membership) resumeUplinks() (err error) {
	off, published := ms.session.TurnedOff(), ms.session.Published()
	if off.Has(bridge.ScreenShare) && ms.uplinks[bridge.Screen] == nil {
		err = ms.send("unpublished", fields{"screen": true})
	}
	for _, up := range ms.uplinks {
		if up == nil {
			continue
		}
		if i := slices.IndexFunc(published, func(p bridge.Publication) bool { return p.ID == up.pub.ID }); i >= 0 {
			off |= up.listMutes(published[i])
		} else {
			err = cmp.Or(err, ms.revokeUplink(up))
		}
	}
	return cmp.Or(err, ms.sendMutes(off))
}

func (ms *membership) addCandidate(ctx context.Context, q request) error {
	for _, peer := range ms.session.Peers() {
		if peer.ID() == q.Peer {
			return peer.AddCandidate(ctx, bridge.Candidate{Text: q.Candidate, Mid: q.Mid, Index: -1})
		}
	}
	return errNoPeer()
}

func errNoPeer() error { return bridge.Errorf(bridge.NotFound, "there is no such peer connection") }
