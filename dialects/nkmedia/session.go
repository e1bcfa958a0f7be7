package nkmedia

import (
	"context"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects"
)

// sessionCommands returns the commands of media/session (PROTOCOL.md 8).
func sessionCommands() map[string]command {
	id := field{name: "session_id", must: true, max: maxID}
	with := func(f ...field) []field { return append([]field{id}, f...) }
	return map[string]command{
		"media/session/create":     {createFields(), withPublisher((*connHandler).createSession)},
		"media/session/destroy":    {with(), orForeign((*mediaSession).destroy, (*connHandler).destroyForeign)},
		"media/session/set_answer": {with(field{name: "answer", must: true, kind: isObject, sub: descriptionFields()}), onSession((*mediaSession).setAnswer)},
		"media/session/get_offer": {with(), onSession(func(m *mediaSession, _ context.Context, q *request) (any, error) {
			return m.awaitSDP(q, "offer", func() *description { return m.offer })
		})},
		"media/session/get_answer": {with(), onSession(func(m *mediaSession, _ context.Context, q *request) (any, error) {
			return m.awaitSDP(q, "answer", func() *description { return m.answer })
		})},
		"media/session/set_candidate": {with(
			field{name: "sdpMLineIndex", must: true, kind: isNumber}, field{name: "candidate", must: true, max: maxCandidate}, field{name: "sdpMid", max: maxID},
		), onSession((*mediaSession).setCandidate)},
		"media/session/set_candidate_end": {with(), onSession((*mediaSession).endCandidates)},
		"media/session/update_media": {with(
			field{name: "mute_audio", kind: isFlag}, field{name: "mute_video", kind: isFlag}, field{name: "mute_data", kind: isFlag},
			field{name: "bitrate", kind: isNumber},
		), orForeign((*mediaSession).update, (*connHandler).updateForeign)},
		"media/session/set_type": {with(
			field{name: "type", must: true, kind: isWord, words: sessionTypes},
			field{name: "publisher_id", also: "publisher", max: maxID},
			field{name: "conf_id", max: maxID}, field{name: "password", max: maxID}, field{name: "layout", max: maxID},
		), onSession((*mediaSession).setType)},
		"media/session/update":     {with(earlyUpdateFields()...), orForeign((*mediaSession).earlyUpdate, (*connHandler).earlyUpdateForeign)},
		"media/session/get_status": {with(), onSession((*mediaSession).status)},
		"media/session/recorder_action": {
			with(field{name: "action", max: maxID}, field{name: "uri", max: maxURI}),
			orForeign((*mediaSession).recorderAction, (*connHandler).recorderActionForeign),
		},
		"media/session/conf_action": {
			with(field{name: "action", max: maxID}, field{name: "layout", max: maxID},
				field{name: "data", kind: isObject, sub: []field{{name: "layout", max: maxID}}}),
			onSession((*mediaSession).confAction),
		},
		"media/session/get_info": {with(), orForeign((*mediaSession).info, (*connHandler).foreignInfo)},
		"media/session/get_list": {nil, (*connHandler).listSessions},
	}
}

type (
	sessionFunc func(*mediaSession, context.Context, *request) (any, error)
	commandFunc func(*connHandler, context.Context, *request) (any, error)
)

// onSession returns a command that runs f on the session that a request names, on the connection that owns it.
func onSession(f sessionFunc) commandFunc { return orElse(f, nil) }

func orElse(f sessionFunc, other commandFunc) commandFunc {
	return func(h *connHandler, ctx context.Context, q *request) (any, error) {
		m := h.media[q.values.text("session_id")]
		switch {
		case m != nil:
			return f(m, ctx, q)
		case q.from != nil: // forwarded here, but the session has just ended
			return nil, refuse(sessionNotFound)
		}
		return h.forward(ctx, q, other)
	}
}

// orForeign is like onSession, but calls other for members that this client does not control: those of other users
// and other dialects.
func orForeign(f sessionFunc, other commandFunc) commandFunc {
	own := orElse(f, other)
	return func(h *connHandler, ctx context.Context, q *request) (any, error) {
		data, err := own(h, ctx, q)
		if x, _ := faultOf(err); x != nil && x.Code == sessionNotFound && q.from == nil {
			return other(h, ctx, q)
		}
		return data, err
	}
}

// destroy handles session/destroy.
func (m *mediaSession) destroy(_ context.Context, q *request) (any, error) {
	if m.pendingCreate != nil {
		q.after(func(ctx context.Context) error {
			waits := m.pendingCreate
			m.discard(ctx)
			return waits.respond(ctx, nil, refuse(sessionNotFound))
		})
		return nil, nil
	}
	if m.membership != nil && m.published {
		m.membership.hangsUp = true
	}
	q.after(func(ctx context.Context) error { return m.end(ctx, userStop) })
	return nil, nil
}

// destroyForeign ends another member's stream, if the room allows it. An unknown session is not an error
// (PROTOCOL.md 8.9, 10.8).
func (h *connHandler) destroyForeign(ctx context.Context, q *request) (any, error) {
	if h.past[q.values.text("session_id")] {
		return nil, nil
	}
	p, err := h.locate(ctx, q.values.text("session_id"), "")
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		return nil, nil
	case err != nil:
		return nil, err
	}
	return nil, h.moderate(ctx, p, bridge.Unpublish{ID: p.pub})
}

// moderate runs moderation commands on a publisher, from the client's membership in the publisher's room.
func (h *connHandler) moderate(ctx context.Context, p memberLocation, all ...bridge.Command) error {
	ms := h.membershipIn(p.room)
	if ms == nil || p.role != publisher {
		return refuse(unauthorized)
	}
	for _, c := range all {
		if err := ms.session.Do(ctx, c); err != nil {
			return remapError(err, map[bridge.Code]int{bridge.NotFound: sessionNotFound})
		}
	}
	return nil
}

// setAnswer handles set_answer (PROTOCOL.md 8.5).
func (m *mediaSession) setAnswer(ctx context.Context, q *request) (any, error) {
	v := q.values.in("answer")
	switch {
	case m.answer != nil:
		return nil, refuse(answerSet)
	case m.peer == nil:
		return nil, refuse(offerNotSet)
	case v.text("sdp_type") == rtp:
		return nil, refuseOption("sdp_type " + rtp)
	case v.text("sdp") == "":
		return nil, refuse(missingSDP)
	}
	answer := descriptionOf(v)
	bounded, cancel := context.WithTimeout(ctx, negotiateTime)
	defer cancel()
	if err := m.peer.Accept(bounded, bridge.SDP(answer.SDP)); err != nil {
		m.handler.log.Info("SDP answer refused", "peer", m.peer.ID(), "err", err)
		return nil, mediaFault(err)
	}
	if m.mixed {
		if err := m.joinMix(ctx, sentKinds(bridge.SDP(answer.SDP))); err != nil {
			q.after(func(ctx context.Context) error { return m.end(ctx, sessionFailed) })
			return nil, err
		}
	}
	m.answer = answer
	m.setTimeout("ready_timeout", 86_400)
	m.expectCandidates(answer, "no_answer_trickle_ice")
	q.after(func(ctx context.Context) error {
		m.wakeWaiters(ctx)
		return m.emit(ctx, "answer", object{"answer": answer})
	})
	return nil, nil
}

// awaitSDP responds with the offer or the answer, as soon as it exists (PROTOCOL.md 8.5).
func (m *mediaSession) awaitSDP(q *request, name string, get func() *description) (any, error) {
	body := func() any {
		d := get()
		data := object{"sdp": d.SDP, "sdp_type": d.Type, "trickle_ice": d.Trickle, name: d}
		if d.Backend != "" {
			data["backend"] = d.Backend
		}
		return data
	}
	if get() != nil {
		return body(), nil
	}
	w := new(waiter)
	stop := m.handler.conn.After(answerTime, func(ctx context.Context) error {
		m.waiters = slices.DeleteFunc(m.waiters, func(o *waiter) bool { return o == w })
		return q.respond(ctx, nil, refuse(timeout))
	})
	w.wake = func(ctx context.Context, over error) {
		switch {
		case over == nil && get() == nil:
			m.waiters = append(m.waiters, w)
			return
		case over == nil:
			over = q.respond(ctx, body(), nil)
		default:
			over = q.respond(ctx, nil, over)
		}
		stop()
		if over != nil {
			m.handler.log.Debug("could not send a deferred response", "err", over) // the connection is about to end
		}
	}
	m.waiters = append(m.waiters, w)
	return nil, errLater
}

// waiter is a request that waits for a session's offer or answer.
type waiter struct {
	wake func(ctx context.Context, over error) // over is not nil when the session has ended
}

// Limits of ICE candidates.
const (
	maxEarly     = 64      // number buffered for a peer connection that does not exist yet
	maxCandidate = 4 << 10 // bytes per candidate
)

// setCandidate handles set_candidate (PROTOCOL.md 8.6). An unusable candidate is not an error, because the client
// could do nothing about it.
func (m *mediaSession) setCandidate(ctx context.Context, q *request) (any, error) {
	c := bridge.Candidate{Text: q.values.text("candidate"), Mid: q.values.text("sdpMid"), Index: q.values.number("sdpMLineIndex")}
	if c.Text == "" {
		return m.endCandidates(ctx, q)
	}
	if most := int(m.handler.server.cfg.Limits.CandidateBytes); m.peer == nil && m.handler.earlyCandidateBytes()+len(c.Text)+len(c.Mid) > most {
		return nil, m.handler.limitExceeded("candidate_bytes", most)
	}
	m.gotCandidate = true
	m.addCandidate(ctx, c)
	return nil, nil
}

func (m *mediaSession) addCandidate(ctx context.Context, c bridge.Candidate) {
	if m.peer == nil {
		if len(m.early) < maxEarly {
			m.early = append(m.early, c)
			m.earlyBytes += len(c.Text) + len(c.Mid)
		} else {
			m.handler.conn.Refused()
		}
		return
	}
	if err := m.peer.AddCandidate(ctx, c); err != nil {
		m.handler.log.Debug("could not add ICE candidate", "peer", m.peer.ID(), "err", err)
	}
}

// endCandidates handles set_candidate_end.
func (m *mediaSession) endCandidates(ctx context.Context, q *request) (any, error) {
	m.addCandidate(ctx, bridge.Candidate{Index: -1})
	q.after(m.noMoreCandidates)
	return nil, nil
}

// info handles get_info (PROTOCOL.md 8.10).
func (m *mediaSession) info(_ context.Context, q *request) (any, error) {
	d := object{}
	for name, v := range m.options {
		if name != "password" {
			d[name] = v
		}
	}
	role := "offeree"
	if m.options.in("offer") == nil {
		role = "offerer"
	}
	for name, v := range (object{
		"session_id": m.id, "backend": m.backend, "backend_role": role, "type": m.kind,
		"user_id": m.handler.user, "user_session": m.handler.api,
	}) {
		d[name] = v
	}
	if ext := m.typeExt(); len(ext) > 0 {
		d["type_ext"] = ext
	}
	delete(d, "offer")
	if m.offer != nil {
		d["offer"] = m.offer
	}
	if m.answer != nil {
		d["answer"] = m.answer
	}
	if q.room && !isPrivate(m.kind) {
		q.addConfID(string(m.membership.room), d)
	}
	return d, nil
}

// status handles get_status (PROTOCOL.md 14). A mute includes that of a moderator.
func (m *mediaSession) status(context.Context, *request) (any, error) {
	mute := m.mute
	for _, p := range m.membership.session.Published() {
		if p.ID == m.pub && m.kind != listen {
			mute = dialects.Kinds{m.isMuted(p, bridge.Audio), m.isMuted(p, bridge.Video)}
		}
	}
	return object{
		"webrtc_ready": m.connected, "mute_audio": mute[bridge.Audio], "mute_video": mute[bridge.Video], "bitrate": m.options.number("bitrate"),
	}, nil
}

// isMuted reports whether a track of the client's publication is muted. p may not show the client's latest update yet.
func (m *mediaSession) isMuted(p bridge.Publication, t bridge.Track) bool {
	if p.State(t) == bridge.Absent {
		return false
	}
	return m.mute[t] || p.State(t) == bridge.ForceMuted || p.State(t) == bridge.Muted && !m.unmuted[t]
}

// endUnmutes clears m.unmuted for the tracks that a moderator has muted. The event of the client's own mute clears
// nothing, because it may arrive after the client has unmuted the track again.
func (m *mediaSession) endUnmutes(p bridge.Publication, isOwnChange bool) {
	for t := range m.unmuted {
		if state := p.State(bridge.Track(t)); state == bridge.ForceMuted || state == bridge.Muted && !isOwnChange {
			m.unmuted[t] = false
		}
	}
}

// foreignInfo handles get_info for another user's member. It returns only the data that all participants of the
// conference can see (PROTOCOL.md 10.8).
func (h *connHandler) foreignInfo(ctx context.Context, q *request) (any, error) {
	p, err := h.requestedMember(ctx, q)
	if err != nil {
		return nil, err
	}
	kind := publish
	if p.role != publisher {
		kind = listen
	}
	return object{
		"session_id": p.id, "type": kind, "type_ext": object{"conf_id": string(p.room)}, "user_id": p.user, "backend": janus,
	}, nil
}

// listSessions handles get_list. It returns the client's own sessions and the NkMEDIA sessions in visible
// conferences.
func (h *connHandler) listSessions(ctx context.Context, _ *request) (any, error) {
	ids := map[string]bool{}
	for id := range h.media {
		ids[id] = true
	}
	infos, err := h.listVisibleRooms(ctx)
	if err != nil {
		return nil, err
	}
	for _, i := range infos {
		err := h.withHiddenJoin(ctx, i.ID, func(x *bridge.Session) error {
			for _, e := range listEntries(x.At) {
				if e.dialect != Name {
					continue
				}
				for _, m := range e.sessionMembers() {
					ids[m.id] = true
				}
			}
			return nil
		})
		if err != nil {
			h.log.Debug("could not list the sessions of a room", "room", string(i.ID), "err", err)
		}
	}
	all := make([]object, 0, len(ids))
	for id := range ids {
		all = append(all, object{"session_id": id})
	}
	slices.SortFunc(all, func(a, b object) int { return strings.Compare(a["session_id"].(string), b["session_id"].(string)) })
	return all, nil
}
