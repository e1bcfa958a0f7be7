package nkmedia

import (
	"cmp"
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects"
)

// unimplementedTypes are the session types that are not implemented (PROTOCOL.md 11).
var unimplementedTypes = []string{"bridge", "proxy", "play", "connect", "p2p"}

// sessionTypes are all session types of the protocol.
var sessionTypes = append([]string{publish, listen, echo, park, mcu}, unimplementedTypes...)

const rtp = "rtp" // an sdp_type that is not implemented

// maxSDP is the maximum size of an SDP, in bytes. The SDP is stored for get_offer, get_answer and get_info. A
// browser's SDP is smaller than 20 KiB.
const maxSDP = 64 << 10

// descriptionFields returns the fields of an offer or an answer (PROTOCOL.md 8.1).
func descriptionFields() []field {
	return []field{
		{name: "sdp", max: maxSDP},
		{name: "sdp_type", kind: isWord, words: []string{"webrtc", rtp}},
		{name: "trickle_ice", kind: isFlag},
	}
}

// createFields returns the fields of session/create (PROTOCOL.md 8.2).
func createFields() []field {
	flag := func(names ...string) (all []field) {
		for _, n := range names {
			all = append(all, field{name: n, kind: isFlag})
		}
		return all
	}
	return slices.Concat([]field{
		{name: "type", must: true, kind: isWord, words: sessionTypes},
		{name: "offer", kind: isObject, sub: descriptionFields()},
		{name: "conf_id", max: maxID},
		{name: "publisher_id", also: "publisher", max: maxID},
		{name: "bitrate", kind: isNumber},
		{name: "session_id", max: maxID},
		{name: "events_body", also: "event_body", kind: isObject, max: maxBody},
		{name: "backend", kind: isWord, words: backends},
		{name: "trickle_ice_timeout", kind: isNumber, min: 100, max: 30_000},
		{name: "sdp_type", kind: isWord, words: []string{"webrtc", rtp}},
		{name: "wait_timeout", kind: isNumber, min: 1},
		{name: "ready_timeout", kind: isNumber, min: 1},
		{name: "password", max: maxID},
		{name: "layout", max: maxID},
	}, flag("wait_reply", "create_conf", "mute_audio", "mute_video", "mute_data", "subscribe",
		"no_offer_trickle_ice", "no_answer_trickle_ice"), confOptions("conf_"))
}

// createSession handles session/create (PROTOCOL.md 8.2, 8.3).
func (h *connHandler) createSession(ctx context.Context, q *request) (any, error) {
	if most := h.server.cfg.Limits.Sessions; len(h.media) >= most {
		return nil, h.limitExceeded("sessions", most)
	}
	m, err := h.newMediaSession(q)
	if err != nil {
		return nil, err
	}
	if m.room, m.made, err = h.roomFor(ctx, m, q); err != nil {
		return nil, err
	}
	if m.made {
		q.after(func(ctx context.Context) error { return h.announceConf(ctx, m.room, q.values, "conf_") })
	}
	err = m.register(ctx)
	if err == nil {
		err = h.assignMembership(ctx, m.room, m)
	}
	if err != nil {
		m.discard(ctx)
		return nil, remapError(err, map[bridge.Code]int{bridge.NotFound: confNotFound})
	}
	if m.membership.waiting {
		m.pendingCreate, m.begin = q, func(ctx context.Context) error {
			m.pendingCreate = nil
			data, err := m.start(ctx, q)
			return q.respond(ctx, data, err)
		}
		return nil, errLater
	}
	return m.start(ctx, q)
}

// newMediaSession validates a create request and returns its session.
func (h *connHandler) newMediaSession(q *request) (*mediaSession, error) {
	v := q.values
	kind, offer := v.text("type"), v.in("offer")
	m := &mediaSession{
		handler: h, kind: kind, mixed: isMixed(v), options: v, id: v.text("session_id"), backend: cmp.Or(v.text("backend"), defaultBackend(kind)),
		publisherID: v.text("publisher_id"), mute: dialects.Kinds{v.flag("mute_audio"), v.flag("mute_video")},
	}
	if err := checkCreate(v); err != nil {
		return nil, err
	}
	if offer != nil {
		m.offer = descriptionOf(offer)
	}
	if kind != listen {
		m.pub = bridge.NewPublicationID()
	}
	if m.id == "" && kind == listen {
		m.id = "session-" + newID()
	} else if m.id == "" {
		m.id = memberID(m.pub)
	}
	return m, nil
}

// checkCreate validates the combination of a create request's fields.
func checkCreate(v values) error {
	kind, offer := v.text("type"), v.in("offer")
	switch {
	case slices.Contains(unimplementedTypes, kind):
		return refuseOption("type " + kind)
	case v.text("backend") == freeSWITCH && !isMixed(v):
		return refuseOption("backend " + freeSWITCH + " and type " + kind)
	case v.text("sdp_type") == rtp, offer.text("sdp_type") == rtp:
		return refuseOption("sdp_type " + rtp)
	case v.has("session_id") && v.text("session_id") == "":
		return refuse(syntaxError, "session_id")
	case kind == listen && v.text("publisher_id") == "":
		return refuse(missingField, "publisher_id")
	case kind != listen && !isMixed(v) && offer == nil:
		return refuse(invalidOperation)
	case offer != nil && offer.text("sdp") == "":
		return refuse(missingSDP)
	}
	return nil
}

// descriptionOf returns the offer or the answer that the client has sent.
func descriptionOf(v values) *description {
	return &description{SDP: v.text("sdp"), Type: cmp.Or(v.text("sdp_type"), "webrtc"), Trickle: v.flag("trickle_ice")}
}

// description wraps a local SDP for the wire.
func (m *mediaSession) description(sdp bridge.SDP) *description {
	return &description{SDP: string(sdp), Type: "webrtc", Backend: m.backend}
}

// roomFor returns the room of a session: the conference's room, which it creates if necessary, or the publisher's
// room. A private session gets its own room.
func (h *connHandler) roomFor(ctx context.Context, m *mediaSession, q *request) (room bridge.RoomID, made bool, err error) {
	if q.values.has("conf_id") {
		if room, err = h.requestedRoom(ctx, q); err != nil {
			return "", false, err
		}
	}
	switch m.kind {
	case listen:
		p, err := h.locate(ctx, m.publisherID, room)
		h.recordListen(m.publisherID, p.has)
		if err == nil && p.role != publisher {
			err = errNoMember()
		}
		if err != nil {
			return "", false, remapError(err, map[bridge.Code]int{bridge.NotFound: invalidPublisher})
		}
		m.pub, m.tracks, m.heard = p.pub, p.has, p.has
		if q.values.has("password") {
			h.cachePassword(p.room, q.values.text("password"))
		}
		return p.room, false, nil
	case echo, park:
		room, err = h.createPrivateRoom(ctx)
		return room, false, err
	}
	return h.openConference(ctx, room, q)
}

// openConference finds the room of a session's conference, and creates it if the request allows that.
func (h *connHandler) openConference(ctx context.Context, room bridge.RoomID, q *request) (_ bridge.RoomID, made bool, err error) {
	create := q.values.flag("create_conf") || q.values.text("type") == mcu
	if room == "" {
		room, create = bridge.RoomID(newID()), true
	}
	if !create {
		_, err := h.server.env.Host.Lookup(ctx, room)
		if err != nil {
			h.conn.Env.LogRefusedJoin(h.conn.Remote, room, bridge.MessageOf(err))
		}
		return room, false, err
	}
	err = h.createRoom(ctx, room, q.values, "conf_")
	if f, _ := faultOf(err); f != nil && f.Code == confExists {
		return room, false, nil
	}
	return room, err == nil, err
}

// createPrivateRoom creates the room of an echo or park session.
func (h *connHandler) createPrivateRoom(ctx context.Context) (bridge.RoomID, error) {
	b := h.server.buses.events
	room := b.Room + bridge.RoomID("*"+newID()[:8])
	return room, h.server.env.Host.Create(ctx, bridge.Spec{ID: room, Settings: bridge.Settings{Unlisted: true}, NeverJoined: negotiateTime, EmptyTimeout: 1})
}

// start negotiates the peer connection and returns the response. On failure the session is
// discarded without an event.
func (m *mediaSession) start(ctx context.Context, q *request) (any, error) {
	open := map[string]func(context.Context) error{publish: m.publish, listen: m.listen, echo: m.echo}[m.kind]
	if m.mixed {
		open = m.startMixed
	}
	if err := open(ctx); err != nil {
		m.handler.log.Info("could not start media session", "type", m.kind, "err", err)
		m.discard(ctx)
		return nil, mediaFault(err)
	}
	m.wakeWaiters(ctx)
	for _, c := range m.early {
		m.addCandidate(ctx, c)
	}
	m.early, m.earlyBytes = nil, 0
	data := object{"session_id": m.id}
	if !isPrivate(m.kind) {
		q.addConfID(string(m.membership.room), data)
	}
	if m.kind == mcu {
		m.startLayout(ctx, q, data)
	}
	if m.answer != nil {
		data["answer"] = m.answer
		m.setTimeout("ready_timeout", 86_400)
		m.expectCandidates(m.offer, "no_offer_trickle_ice")
	} else {
		data["offer"] = m.offer
		m.setTimeout("wait_timeout", 60)
	}
	q.after(m.announce)
	return data, nil
}

// announce sends the session's first events. A client that set wait_reply already has the SDP, and does not get it
// again (PROTOCOL.md 8.4).
func (m *mediaSession) announce(ctx context.Context) error {
	if !m.options.flag("wait_reply") {
		m.subscribe()
	}
	if m.answer != nil {
		if err := m.emit(ctx, "answer", object{"answer": m.answer}); err != nil {
			return err
		}
	}
	m.subscribe()
	return m.emit(ctx, "type", m.typeEventBody())
}

// publish starts a publishing session (PROTOCOL.md 10.3).
func (m *mediaSession) publish(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, negotiateTime)
	defer cancel()
	ms := m.membership
	o := bridge.PeerOptions{Codecs: ms.conf.codecs(), MaxBitrate: m.options.number("bitrate")}
	o.ForAudio, _ = sdpscan.Kinds(m.offer.SDP, sdpscan.Section.Sends)
	if err := m.connect(ctx, o); err != nil {
		return err
	}
	if err := m.answerOffer(ctx); err != nil {
		return err
	}
	if !m.attrSet {
		if err := ms.setSessionAttr(ctx, m, m.publisherAttr()); err != nil {
			return err
		}
	}
	return m.publishTracks(ctx)
}

// publisherAttr returns the value of attrSession for a publishing session.
func (m *mediaSession) publisherAttr() string { return "p" + m.pub.String() }

func (m *mediaSession) connect(ctx context.Context, o bridge.PeerOptions) error {
	peer, err := m.membership.session.Connect(ctx, o)
	if err == nil {
		m.peer = peer
	}
	return err
}

// answerOffer answers the offer of a client that sends media.
func (m *mediaSession) answerOffer(ctx context.Context) error {
	if err := m.peer.Receive(m.pub, bridge.Camera); err != nil {
		return err
	}
	answer, err := m.peer.Answer(ctx, bridge.SDP(m.offer.SDP))
	if err != nil {
		return err
	}
	m.answer, m.tracks = m.description(answer), dialects.ReceivedKinds(answer)
	if m.tracks.None() {
		return refuse(invalidParameters)
	}
	return nil
}

// publishTracks publishes the session's tracks in the room.
func (m *mediaSession) publishTracks(ctx context.Context) error {
	state := func(there, muted bool) bridge.TrackState {
		switch {
		case !there:
			return bridge.Absent
		case muted:
			return bridge.Muted
		}
		return bridge.Live
	}
	err := m.membership.session.Do(ctx, bridge.Publish{Publication: bridge.Publication{
		ID: m.pub, Source: bridge.Camera,
		Audio: state(m.tracks[bridge.Audio], m.mute[bridge.Audio]), Video: state(m.tracks[bridge.Video], m.mute[bridge.Video]),
	}})
	m.published = m.published || err == nil
	return err
}

// echo starts a session that sends the client's media back to it.
func (m *mediaSession) echo(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, negotiateTime)
	defer cancel()
	if err := m.connect(ctx, bridge.PeerOptions{MaxBitrate: m.options.number("bitrate")}); err != nil {
		return err
	}
	m.tracks = dialects.Kinds{true, true}
	if err := m.publishTracks(ctx); err != nil {
		return err
	}
	if err := m.peer.Send(m.pub, bridge.SendOptions{}); err != nil {
		return err
	}
	if err := m.answerOffer(ctx); err != nil {
		return err
	}
	return m.publishTracks(ctx)
}

// listen starts a session that sends a publisher's media to the client. Either side may create the offer
// (PROTOCOL.md 8.2, 11).
func (m *mediaSession) listen(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, negotiateTime)
	defer cancel()
	o := bridge.PeerOptions{Placeholder: m.handler.likeWebClient, ReduceVideo: true, ForAudio: m.tracks[bridge.Audio]}
	if err := m.connect(ctx, o); err != nil {
		return err
	}
	if err := m.sendStream(m.pub, m.tracks); err != nil {
		return err
	}
	if err := m.negotiate(ctx); err != nil {
		return err
	}
	return m.membership.setSessionAttr(ctx, m, "l"+m.publisherID)
}

// negotiate answers the client's offer, or creates an offer if the client has sent none.
func (m *mediaSession) negotiate(ctx context.Context) error {
	if m.offer != nil {
		answer, err := m.peer.Answer(ctx, bridge.SDP(m.offer.SDP))
		if err == nil {
			m.answer = m.description(answer)
		}
		return err
	}
	offer, err := m.peer.Offer(ctx)
	if err == nil {
		m.offer = m.description(offer)
	}
	return err
}

// sendStream sends a publication on the peer connection, without the tracks that the client has muted.
func (m *mediaSession) sendStream(pub bridge.PublicationID, tracks dialects.Kinds) error {
	err := m.peer.Send(pub, bridge.SendOptions{NoAudio: !tracks[bridge.Audio], NoVideo: !tracks[bridge.Video]})
	if err != nil {
		return remapError(err, map[bridge.Code]int{bridge.NotFound: invalidPublisher})
	}
	return m.applyMute(pub)
}

func (m *mediaSession) applyMute(pub bridge.PublicationID) error {
	return m.peer.Prefer(pub, bridge.LayerWish{NoMore: m.mute[bridge.Video], NoPlaceholder: m.mute[bridge.Video], Silent: m.mute[bridge.Audio]})
}
