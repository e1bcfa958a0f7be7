package nkmedia

import (
	"context"
	"slices"
	"strings"

	"dragoman/bridge"
)

// sessionCommands are those of media/session (PROTOCOL.md 8).
func sessionCommands() map[string]command {
	id := field{name: "session_id", must: true, max: maxID}
	with := func(f ...field) []field { return append([]field{id}, f...) }
	return map[string]command{
		"media/session/create":     {createFields(), withPublisher((*speaker).createSession)},
		"media/session/destroy":    {with(), orForeign((*media).destroy, (*speaker).destroyForeign)},
		"media/session/set_answer": {with(field{name: "answer", must: true, kind: isObject, sub: descriptionFields()}), on((*media).setAnswer)},
		"media/session/get_offer": {with(), on(func(m *media, _ context.Context, q *request) (any, error) {
			return m.wait(q, "offer", func() *description { return m.offer })
		})},
		"media/session/get_answer": {with(), on(func(m *media, _ context.Context, q *request) (any, error) {
			return m.wait(q, "answer", func() *description { return m.answer })
		})},
		"media/session/set_candidate": {with(
			field{name: "sdpMLineIndex", must: true, kind: isNumber}, field{name: "candidate", must: true, max: maxCandidate}, field{name: "sdpMid", max: maxID},
		), on((*media).setCandidate)},
		"media/session/set_candidate_end": {with(), on((*media).endCandidates)},
		"media/session/update_media": {with(
			field{name: "mute_audio", kind: isFlag}, field{name: "mute_video", kind: isFlag}, field{name: "mute_data", kind: isFlag},
			field{name: "bitrate", kind: isNumber},
		), orForeign((*media).update, (*speaker).updateForeign)},
		"media/session/set_type": {with(
			field{name: "type", must: true, kind: isWord, words: append([]string{publish, listen, echo}, unimplementedTypes...)},
			field{name: "publisher_id", also: "publisher", max: maxID},
		), on((*media).setType)},
		"media/session/get_info": {with(), orForeign((*media).info, (*speaker).foreignInfo)},
		"media/session/get_list": {nil, (*speaker).listSessions},
	}
}

type (
	onMedia   func(*media, context.Context, *request) (any, error)
	onSpeaker func(*speaker, context.Context, *request) (any, error)
)

// on runs f on the session that a request names, on whichever connection that is.
func on(f onMedia) onSpeaker { return orElse(f, nil) }

func orElse(f onMedia, other onSpeaker) onSpeaker {
	return func(s *speaker, ctx context.Context, q *request) (any, error) {
		m := s.media[q.v.text("session_id")]
		switch {
		case m != nil:
			return f(m, ctx, q)
		case q.from != nil: // it has just ended
			return nil, refuse(sessionNotFound)
		}
		return s.forward(ctx, q, other)
	}
}

// orForeign is on, with a fallback for members that this client does not control: those of other
// users and dialects.
func orForeign(f onMedia, other onSpeaker) onSpeaker {
	own := orElse(f, other)
	return func(s *speaker, ctx context.Context, q *request) (any, error) {
		data, err := own(s, ctx, q)
		if x, _ := faultOf(err); x != nil && x.Code == sessionNotFound && q.from == nil {
			return other(s, ctx, q)
		}
		return data, err
	}
}

// destroy handles session/destroy.
func (m *media) destroy(_ context.Context, q *request) (any, error) {
	if m.waits != nil {
		q.after(func(ctx context.Context) error {
			waits := m.waits
			m.discard(ctx)
			return waits.answer(ctx, nil, refuse(sessionNotFound))
		})
		return nil, nil
	}
	q.after(func(ctx context.Context) error { return m.end(ctx, userStop) })
	return nil, nil
}

// destroyForeign ends another member's stream, if the room allows it. An unknown session is no
// error (PROTOCOL.md 8.9, 10.8).
func (s *speaker) destroyForeign(ctx context.Context, q *request) (any, error) {
	if s.past[q.v.text("session_id")] {
		return nil, nil
	}
	p, err := s.locate(ctx, q.v.text("session_id"), "")
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		return nil, nil
	case err != nil:
		return nil, err
	}
	return nil, s.moderate(ctx, p, bridge.Unpublish{ID: p.pub})
}

// moderate does something to a member, from a seat in its room.
func (s *speaker) moderate(ctx context.Context, p place, all ...bridge.Command) error {
	t := s.seatIn(p.room)
	if t == nil || p.role != publisher {
		return refuse(unauthorized)
	}
	for _, c := range all {
		if err := t.session.Do(ctx, c); err != nil {
			return translated(err, map[bridge.Code]int{bridge.NotFound: sessionNotFound})
		}
	}
	return nil
}

// setAnswer handles set_answer (PROTOCOL.md 8.5).
func (m *media) setAnswer(ctx context.Context, q *request) (any, error) {
	v := q.v.in("answer")
	switch {
	case m.answer != nil:
		return nil, refuse(answerSet)
	case m.peer == nil:
		return nil, refuse(offerNotSet)
	case v.text("sdp_type") == rtp:
		return nil, refuse(notImplemented)
	case v.text("sdp") == "":
		return nil, refuse(missingSDP)
	}
	answer := descriptionOf(v)
	bounded, cancel := context.WithTimeout(ctx, negotiateTime)
	defer cancel()
	if err := m.peer.Accept(bounded, bridge.SDP(answer.SDP)); err != nil {
		m.s.log.Info("answer refused", "peer", m.peer.ID(), "err", err)
		return nil, mediaFault(err)
	}
	m.answer = answer
	m.setTimeout("ready_timeout", 86_400)
	m.expectCandidates(answer, "no_answer_trickle_ice")
	q.after(func(ctx context.Context) error {
		m.described(ctx)
		return m.tell(ctx, "answer", object{"answer": answer})
	})
	return nil, nil
}

// wait answers with a description, as soon as there is one (PROTOCOL.md 8.5).
func (m *media) wait(q *request, name string, get func() *description) (any, error) {
	tell := func() any {
		d := get()
		data := object{"sdp": d.SDP, "sdp_type": d.Type, "trickle_ice": d.Trickle, name: d}
		if d.Backend != "" {
			data["backend"] = d.Backend
		}
		return data
	}
	if get() != nil {
		return tell(), nil
	}
	w := new(waiter)
	stop := m.s.c.After(answerTime, func(ctx context.Context) error {
		m.waiters = slices.DeleteFunc(m.waiters, func(o *waiter) bool { return o == w })
		return q.answer(ctx, nil, refuse(timeout))
	})
	w.wake = func(ctx context.Context, over error) {
		switch {
		case over == nil && get() == nil:
			m.waiters = append(m.waiters, w)
			return
		case over == nil:
			over = q.answer(ctx, tell(), nil)
		default:
			over = q.answer(ctx, nil, over)
		}
		stop()
		if over != nil {
			m.s.log.Debug("late answer", "err", over) // the connection is about to end
		}
	}
	m.waiters = append(m.waiters, w)
	return nil, errLater
}

// waiter is a request that waits for a session's offer or answer.
type waiter struct {
	wake func(ctx context.Context, over error) // over is not nil when the session has ended
}

// Bounds of candidates.
const (
	maxEarly     = 64      // that are kept for a connection that is not made yet
	maxCandidate = 4 << 10 // bytes of one
)

// setCandidate handles set_candidate (PROTOCOL.md 8.6). An unusable candidate is no error: the
// client could do nothing about it.
func (m *media) setCandidate(ctx context.Context, q *request) (any, error) {
	c := bridge.Candidate{Text: q.v.text("candidate"), Mid: q.v.text("sdpMid"), Index: q.v.number("sdpMLineIndex")}
	if c.Text == "" {
		return m.endCandidates(ctx, q)
	}
	if most := m.s.d.cfg.Limits.CandidateBytes; m.peer == nil && m.s.earlyCandidateBytes()+len(c.Text)+len(c.Mid) > most {
		return nil, m.s.exceeded("candidate_bytes", most)
	}
	m.some = true
	m.candidate(ctx, c)
	return nil, nil
}

func (m *media) candidate(ctx context.Context, c bridge.Candidate) {
	if m.peer == nil {
		if len(m.early) < maxEarly {
			m.early = append(m.early, c)
			m.earlyBytes += len(c.Text) + len(c.Mid)
		} else {
			m.s.c.Refused()
		}
		return
	}
	if err := m.peer.AddCandidate(ctx, c); err != nil {
		m.s.log.Debug("candidate left out", "peer", m.peer.ID(), "err", err)
	}
}

// endCandidates handles set_candidate_end.
func (m *media) endCandidates(ctx context.Context, q *request) (any, error) {
	m.candidate(ctx, bridge.Candidate{Index: -1})
	q.after(m.noMoreCandidates)
	return nil, nil
}

// info handles get_info (PROTOCOL.md 8.10).
func (m *media) info(_ context.Context, q *request) (any, error) {
	d := object{}
	for name, v := range m.options {
		if name != "password" {
			d[name] = v
		}
	}
	role := "offeree"
	if m.kind == listen && m.options.in("offer") == nil {
		role = "offerer"
	}
	for name, v := range (object{
		"session_id": m.id, "backend": m.backend, "backend_role": role, "type": m.kind,
		"user_id": m.s.user, "user_session": m.s.api,
	}) {
		d[name] = v
	}
	if ext := m.ext(); len(ext) > 0 {
		d["type_ext"] = ext
	}
	delete(d, "offer")
	if m.offer != nil {
		d["offer"] = m.offer
	}
	if m.answer != nil {
		d["answer"] = m.answer
	}
	if q.room && m.kind != echo {
		q.conf(string(m.seat.room), d)
	}
	return d, nil
}

// foreignInfo answers get_info with what anybody in the member's conference may know
// (PROTOCOL.md 10.8).
func (s *speaker) foreignInfo(ctx context.Context, q *request) (any, error) {
	p, err := s.member(ctx, q)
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

// listSessions handles get_list: the client's own, and those in conferences that
// are listed.
func (s *speaker) listSessions(ctx context.Context, _ *request) (any, error) {
	ids := map[string]bool{}
	for id := range s.media {
		ids[id] = true
	}
	infos, err := s.d.rooms.List(ctx)
	if err != nil {
		return nil, err
	}
	for _, i := range infos {
		err := s.visiting(ctx, i.ID, func(x *bridge.Session) error {
			for _, p := range newRoster(x.At).people {
				if p.dialect != Name {
					continue
				}
				for _, m := range p.own() {
					ids[m.id] = true
				}
			}
			return nil
		})
		if err != nil {
			s.log.Debug("left out of a list", "room", string(i.ID), "err", err)
		}
	}
	all := make([]object, 0, len(ids))
	for id := range ids {
		all = append(all, object{"session_id": id})
	}
	slices.SortFunc(all, func(a, b object) int { return strings.Compare(a["session_id"].(string), b["session_id"].(string)) })
	return all, nil
}
