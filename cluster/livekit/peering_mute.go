package livekit

import "dragoman/bridge"

// applyRemoteMute asks a local participant to mute a track that a LiveKit moderator has muted. This includes
// moderators, because the track is already silent in LiveKit. A screen share has no mute request, so it is
// force-muted. A LiveKit client is muted as by its own server: only that track, and it may unmute.
// A camera is turned off if possible, because the puppet unmutes it only after a change of the local track.
func (p *peering) applyRemoteMute(id bridge.PublicationID, t bridge.Track) {
	pub, there := p.room.pubs[id]
	force := pub.Source == bridge.Screen
	live := there && pub.State(t) == bridge.Live
	protected := force && p.isAuthenticatedModerator(p.room.people[pub.Owner])
	if !p.server.Moderates || !live || protected {
		return
	}
	targets := []bridge.ParticipantID{pub.Owner}
	if pub.Description(t) != "" {
		err := p.room.muteOnce(bridge.Mute{Targets: targets, Source: pub.Source, Track: t, Once: true, Publication: id}, pub, t)
		p.room.logRefusal(err)
		return
	}
	if !force && t == bridge.Video {
		err := p.room.muteOnce(bridge.StopCamera{Target: pub.Owner}, pub, t)
		if err == nil {
			return
		}
	}
	p.room.do(bridge.Mute{Targets: targets, Source: pub.Source, Track: t, Force: force})
}

// muteOnce sends a command that mutes a track, and records the new state. The room's event is not sufficient, because
// an immediate unmute replaces it in the outbox.
func (r *room) muteOnce(c bridge.Command, pub bridge.Publication, t bridge.Track) error {
	if err := r.tryCommand(c); err != nil {
		return err
	}
	if t == bridge.Audio {
		pub.Audio = bridge.Muted
	} else {
		pub.Video = bridge.Muted
	}
	r.pubs[pub.ID] = pub
	return nil
}

// reportUnmutes passes the unmutes in a changed publication to the owner's puppets. They read only the latest state,
// so they may have missed the mute.
func (r *room) reportUnmutes(is bridge.Publication) {
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		unmuted := is.State(t) == bridge.Live && r.pubs[is.ID].State(t) != bridge.Live
		if !unmuted {
			continue
		}
		for _, p := range r.peerings {
			if one := p.puppets[is.Owner]; one != nil && one.media != nil {
				one.media.resendMuteState(trackKey{is.ID, t})
			}
		}
	}
}
