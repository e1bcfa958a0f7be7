package nkmedia

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// update handles update_media (PROTOCOL.md 8.7). Absent fields are not changed.
func (m *mediaSession) update(ctx context.Context, q *request) (any, error) {
	was := m.mute
	if q.values.has("mute_audio") {
		m.mute[bridge.Audio] = q.values.flag("mute_audio")
	}
	if q.values.has("mute_video") {
		m.mute[bridge.Video] = q.values.flag("mute_video")
	}
	if m.peer == nil {
		if q.values.has("bitrate") {
			m.options["bitrate"] = q.values["bitrate"]
		}
		return nil, nil // in the waiting room: the new state applies on admission
	}
	if m.kind == listen {
		return nil, m.applyMute(m.pub)
	}
	if err := m.setTracks(ctx, q, was); err != nil {
		m.mute = was
		return nil, err
	}
	if q.values.has("bitrate") {
		m.options["bitrate"] = q.values["bitrate"]
		return nil, mediaFault(m.peer.Limit(q.values.number("bitrate")))
	}
	return nil, nil
}

// setTracks applies the mute states in a request to the room. was holds the previous states.
func (m *mediaSession) setTracks(ctx context.Context, q *request, was dialects.Kinds) error {
	changes := m.mute != was || q.values.has("bitrate")
	for t, name := range [...]string{bridge.Audio: "mute_audio", bridge.Video: "mute_video"} {
		isRepeated := changes && m.mute[t] == was[t] // clients repeat one state when they change the other
		if !m.tracks[t] || !q.values.has(name) || isRepeated {
			continue
		}
		if err := m.membership.session.Do(ctx, bridge.SetTrack{ID: m.pub, Track: bridge.Track(t), Muted: m.mute[t]}); err != nil {
			return err
		}
		m.unmuted[t] = !m.mute[t]
	}
	return nil
}

// updateForeign mutes or unmutes another member, if the room allows it. A member who has muted
// itself stays muted.
func (h *connHandler) updateForeign(ctx context.Context, q *request) (any, error) {
	p, err := h.requestedMember(ctx, q)
	if err != nil {
		return nil, err
	}
	if q.values.has("bitrate") {
		return nil, refuseOption("bitrate of another member")
	}
	var all []bridge.Command
	for track, name := range []string{"mute_audio", "mute_video"} {
		if q.values.has(name) {
			on := q.values.flag(name)
			all = append(all, bridge.Mute{Targets: []bridge.ParticipantID{p.owner}, Track: bridge.Track(track), Force: on, Off: !on})
		}
	}
	return nil, h.moderate(ctx, p, all...)
}

// fitTime is how long to wait for the engine to report that a stream needs a renegotiation.
const fitTime = 20 * time.Millisecond

// setType handles set_type, which keeps the peer connection (PROTOCOL.md 8.8).
func (m *mediaSession) setType(ctx context.Context, q *request) (any, error) {
	switch kind := q.values.text("type"); {
	case m.mixed && (kind == mcu || isPrivate(kind)):
		return m.setMixedType(ctx, q)
	case m.kind == listen && kind == listen:
		return m.switchPublisher(ctx, q)
	}
	return nil, refuseOption("a change from " + m.kind + " to " + q.values.text("type"))
}

// switchPublisher switches a listener to another publisher of the same conference.
func (m *mediaSession) switchPublisher(ctx context.Context, q *request) (any, error) {
	switch {
	case q.values.text("publisher_id") == "":
		return nil, refuse(missingField, "publisher_id")
	case m.answer == nil || m.changing:
		return nil, refuse(invalidOperation)
	}
	p, err := m.handler.searchIn(ctx, []bridge.RoomID{m.membership.room}, q.values.text("publisher_id"))
	if dialects.IsServerFailure(err) {
		return nil, err
	}
	if err != nil || p.role != publisher {
		return nil, refuse(invalidPublisher)
	}
	if m.tracks.And(p.has).None() {
		return nil, refuse(incompatible)
	}
	if p.pub == m.pub {
		m.requested = bridge.PublicationID{}
		q.after(func(ctx context.Context) error { return m.emit(ctx, "type", m.typeEventBody()) })
		return nil, nil
	}
	old := m.pub
	if err := m.switchStream(p.pub, m.tracks.And(p.has)); err != nil {
		return nil, err
	}
	m.changing = true
	m.handler.conn.After(fitTime, func(ctx context.Context) error { return m.finishSwitch(ctx, q, p, old) })
	return nil, errLater
}

// switchStream sends another publication on the existing m-lines.
func (m *mediaSession) switchStream(to bridge.PublicationID, tracks dialects.Kinds) error {
	m.unfit = false
	if err := m.peer.Drop(m.pub); err != nil {
		return mediaFault(err)
	}
	if err := m.sendStream(to, tracks); err != nil {
		_ = m.sendStream(m.pub, m.tracks) // the first error is more useful
		return err
	}
	m.pub, m.heard = to, dialects.Kinds{true, true} // the m-lines are fixed, so a new track must not end the listener
	return nil
}

// finishSwitch responds to set_type after fitTime. If the new stream needs a renegotiation, the old one is
// restored.
func (m *mediaSession) finishSwitch(ctx context.Context, q *request, p memberLocation, old bridge.PublicationID) error {
	m.changing = false
	if m.ended {
		return q.respond(ctx, nil, refuse(sessionNotFound))
	}
	if m.unfit {
		if err := m.switchStream(old, m.tracks); err != nil {
			m.handler.log.Info("could not restore the previous stream after a failed set_type", "err", err)
			if err := q.respond(ctx, nil, refuse(incompatible)); err != nil {
				return err
			}
			return m.end(ctx, publisherStopped)
		}
		return q.respond(ctx, nil, refuse(incompatible))
	}
	m.publisherID, m.requested = p.id, bridge.PublicationID{}
	if err := m.membership.setSessionAttr(ctx, m, "l"+m.publisherID); err != nil {
		return q.respond(ctx, nil, err)
	}
	q.after(func(ctx context.Context) error { return m.emit(ctx, "type", m.typeEventBody()) })
	return q.respond(ctx, nil, nil)
}
