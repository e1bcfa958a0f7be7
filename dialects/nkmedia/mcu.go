package nkmedia

import (
	"cmp"
	"context"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects"
)

// isMixed reports whether a create request is for one of the session types that FreeSWITCH serves in the original.
func isMixed(v values) bool {
	kind := v.text("type")
	return kind == mcu || kind == park || kind == echo && v.text("backend") == freeSWITCH
}

// startMixed starts a session that publishes, and receives the conference's audio mix and one video on the same peer
// connection. Either side may create the offer (PROTOCOL.md 11).
func (m *mediaSession) startMixed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, negotiateTime)
	defer cancel()
	ms := m.membership
	// The conference's codecs are only preferred, because the mix is always Opus.
	o := bridge.PeerOptions{MaxBitrate: m.options.number("bitrate"), Mix: true, SwitchVideo: true}
	if m.offer != nil {
		o.Mix, o.SwitchVideo = sdpscan.Kinds(m.offer.SDP, sdpscan.Section.Receives)
	}
	if err := m.connect(ctx, o); err != nil {
		return err
	}
	if ms.self.Can&(bridge.PublishAudio|bridge.PublishVideo) != 0 {
		if err := m.peer.Receive(m.pub, bridge.Camera); err != nil {
			return err
		}
	}
	if err := m.negotiate(ctx); err != nil {
		return err
	}
	m.mix = bridge.SendOptions{NoAudio: !o.Mix, NoVideo: !o.SwitchVideo}
	if err := ms.feed.Attach(m.peer, m.mix); err != nil || m.answer == nil {
		return err
	}
	return m.joinMix(ctx, dialects.ReceivedKinds(bridge.SDP(m.answer.SDP)))
}

// joinMix makes a negotiated mixed session a member. It publishes the tracks that the client sends and may publish;
// without any, the member is a listener.
func (m *mediaSession) joinMix(ctx context.Context, sent dialects.Kinds) error {
	can := m.membership.self.Can
	if m.tracks = sent.And(dialects.Kinds{can.Has(bridge.PublishAudio), can.Has(bridge.PublishVideo)}); m.tracks.None() {
		return m.membership.setSessionAttr(ctx, m, "l")
	}
	if err := m.membership.setSessionAttr(ctx, m, m.publisherAttr()); err != nil {
		return err
	}
	if err := m.publishTracks(ctx); err != nil || m.kind != echo {
		return err
	}
	return m.setEcho(true)
}

// setEcho starts or stops sending a mixed session its own stream. Drop would also stop receiving it.
func (m *mediaSession) setEcho(on bool) error {
	switch {
	case !m.published:
		return nil
	case on:
		return m.peer.Send(m.pub, m.mix)
	}
	return m.peer.Send(m.pub, bridge.SendOptions{NoAudio: true, NoVideo: true})
}

// setMixedType changes a mixed session to park, echo, or the mcu of any conference.
func (m *mediaSession) setMixedType(ctx context.Context, q *request) (any, error) {
	if m.answer == nil {
		return nil, refuse(invalidOperation)
	}
	room, err := m.roomForType(ctx, q)
	if err == nil && room != m.room {
		err = m.moveTo(ctx, room)
	}
	if err != nil {
		return nil, err
	}
	was := m.kind
	if m.kind = q.values.text("type"); was == echo || m.kind == echo {
		if err := m.setEcho(m.kind == echo); err != nil {
			return nil, mediaFault(err)
		}
	}
	delete(m.options, "conf_id")
	q.after(func(ctx context.Context) error { return m.emit(ctx, "type", m.typeEventBody()) })
	if isPrivate(m.kind) {
		m.showLayout()
		return nil, nil
	}
	m.options["conf_id"] = string(room)
	return m.startLayout(ctx, q, q.addConfID(string(room), object{})), nil
}

// roomForType returns the room that a set_type request selects for a mixed session.
func (m *mediaSession) roomForType(ctx context.Context, q *request) (room bridge.RoomID, err error) {
	h := m.handler
	switch private := isPrivate(q.values.text("type")); {
	case private && isPrivate(m.kind):
		return m.room, nil
	case private:
		return h.createPrivateRoom(ctx)
	case q.values.has("conf_id"):
		if room, err = h.requestedRoom(ctx, q); err != nil {
			return "", err
		}
	}
	room, made, err := h.openConference(ctx, room, q)
	if made {
		q.after(func(ctx context.Context) error { return h.announceConf(ctx, room, q.values, "conf_") })
	}
	return room, err
}

// moveTo takes a mixed session with its membership to another room. If that room refuses, nothing changes.
func (m *mediaSession) moveTo(ctx context.Context, room bridge.RoomID) error {
	h, ms, left := m.handler, m.membership, m.room
	if o := h.membershipIn(room); o != nil && o.transferred { // see joinVisible
		return refuse(invalidOperation)
	}
	attr := "l"
	if m.published {
		attr = m.publisherAttr()
	}
	if err := ms.session.Move(ctx, h.visibleRequest(ctx, room, map[string]string{attrSession + m.id: attr})); err != nil {
		return h.recordWrongPassword(room, err)
	}
	m.room, m.made, ms.room, ms.notified = room, false, room, false
	if err := ms.loadOwnMove(ctx); err != nil || m.ended {
		return cmp.Or[error](err, refuse(unauthorized)) // the room allows none of the session's tracks
	}
	if err := h.moveWatch(ctx, left); err != nil {
		return err
	}
	return h.resumeWatch(ctx, room)
}

// loadOwnMove handles the events of a move immediately, so that no request uses the old role in the new room.
func (ms *membership) loadOwnMove(ctx context.Context) error {
	ms.ownMove = true
	defer func() { ms.ownMove = false }()
	events, _ := ms.session.Drain(ctx) // a lost session is reported again by the next Drain
	for _, e := range events {
		if err := ms.onEvent(ctx, e); err != nil {
			return err
		}
	}
	ms.session.At.Self = ms.self
	if info, err := ms.handler.server.env.Host.Lookup(ctx, ms.room); err == nil { // the events name the first room
		ms.session.At.Room, ms.conf = info, confOf(info)
	}
	return nil
}
