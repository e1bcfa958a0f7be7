package nkmedia

import (
	"context"
	"encoding/json"

	"dragoman/bridge"
)

// busCall is a request to another connection that awaits its reply.
type busCall struct {
	answer func(ctx context.Context, a busReply) error
	stop   func() // cancels the timeout
}

// maxBusCalls is the maximum number of pending busCalls per connection.
const maxBusCalls = 256

// callBus sends a request to another participant of the same bus. It returns NotFound if there is no such
// participant. Otherwise answer is called exactly once, with a Timeout fault if no reply arrives in time.
func (s *connHandler) callBus(ctx context.Context, x *bridge.Session, to bridge.ParticipantID, topic string, q busRequest, answer func(context.Context, busReply) error) error {
	if len(s.busCalls) >= maxBusCalls {
		return bridge.Errorf(bridge.TooMany, "too many pending requests to other connections")
	}
	s.lastAsk++
	q.N, q.By = s.lastAsk, s.requester()
	if err := send(ctx, x, to, topic, q); err != nil {
		return err
	}
	n := q.N
	s.busCalls[n] = &busCall{answer: answer, stop: s.c.After(2*answerTime, func(ctx context.Context) error {
		delete(s.busCalls, n)
		return answer(ctx, busReply{Fault: refuse(timeout)})
	})}
	return nil
}

// onBusReply passes a reply to the busCall that waits for it.
func (s *connHandler) onBusReply(ctx context.Context, data []byte) error {
	var a busReply
	if json.Unmarshal(data, &a) != nil {
		return nil
	}
	q := s.busCalls[a.N]
	if q == nil {
		return nil
	}
	delete(s.busCalls, a.N)
	q.stop()
	return q.answer(ctx, a)
}

// sessionCallHandler handles the events of the participant on the session bus from which this connection sends
// requests to other connections' sessions.
type sessionCallHandler struct{ *connHandler }

func (s sessionCallHandler) onEvent(ctx context.Context, e bridge.Event) error {
	if d, ok := e.(bridge.Data); ok && d.Topic == topicAnswer {
		return s.onBusReply(ctx, d.Data)
	}
	return nil
}

func (s sessionCallHandler) onLost(context.Context, error) error {
	s.askFrom = nil
	return nil
}

// result converts a reply to the response for the client.
func (a busReply) result() (any, error) {
	switch {
	case a.Denied:
		return nil, refuse(unauthorized)
	case a.Fault != nil:
		return nil, a.Fault
	case a.Data == nil:
		return nil, nil
	}
	return a.Data, nil
}

// callSession sends a request to the connection that owns a session, and caches the session's room. It returns
// NotFound if no NkMEDIA client has that session.
func (s *connHandler) callSession(ctx context.Context, session string, a busRequest, answer func(context.Context, busReply) error) error {
	h := s.d.buses.sessions
	if s.askFrom == nil {
		x, err := s.join(ctx, h.joinRequest(bridge.ParticipantID{}), sessionCallHandler{s})
		if err != nil {
			return err
		}
		s.askFrom = x
	}
	return s.callBus(ctx, s.askFrom, h.id(session), topicAsk, a, func(ctx context.Context, a busReply) error {
		if a.Room != "" {
			s.cacheRoom(session, a.Room)
		}
		return answer(ctx, a)
	})
}

// forward runs a command on the connection that owns the session. If that connection denies control to this
// client, other runs here instead, unless it is nil. forward returns errLater, or fault 100062 if there is no such
// session.
func (s *connHandler) forward(ctx context.Context, q *request, other commandFunc) (any, error) {
	data, err := encode(q.v)
	if err != nil {
		return nil, err
	}
	err = s.callSession(ctx, q.v.text("session_id"), busRequest{Cmd: q.cmd, Data: data}, func(ctx context.Context, a busReply) error {
		if a.Denied && other != nil {
			return q.run(ctx, other)
		}
		data, err := a.result()
		return q.respond(ctx, data, err)
	})
	if err != nil {
		return nil, remapError(err, map[bridge.Code]int{bridge.NotFound: sessionNotFound})
	}
	return nil, errLater
}

// withPublisher wraps a command that names a publisher. If this connection does not know that session, it first
// requests the session's room from its owner.
func withPublisher(f commandFunc) commandFunc {
	return func(s *connHandler, ctx context.Context, q *request) (any, error) {
		id := q.v.text("publisher_id")
		if id == "" || s.knowsMember(id) {
			return f(s, ctx, q)
		}
		err := s.callSession(ctx, id, busRequest{}, func(ctx context.Context, _ busReply) error { return q.run(ctx, f) })
		if err != nil {
			return f(s, ctx, q) // the session belongs to another dialect, or does not exist
		}
		return nil, errLater
	}
}

// onBusRequest runs another connection's command on this session.
func (m *mediaSession) onBusRequest(ctx context.Context, d bridge.Data) error {
	var a busRequest
	if json.Unmarshal(d.Data, &a) != nil {
		return nil
	}
	from, mailbox := d.From, m.mailbox
	reply := func(ctx context.Context, r busReply) error {
		r.N, r.Room = a.N, m.publicRoom()
		return m.s.ignoreRefusal(send(ctx, mailbox, from, topicAnswer, r))
	}
	if a.Cmd == "" || !m.s.allowsControl(a.By) {
		return reply(ctx, busReply{Denied: true})
	}
	q := &request{
		s: m.s, class: mediaClass, subclass: sessionClass, cmd: a.Cmd, named: a.Cmd, by: a.By,
		from: func(ctx context.Context, data any, f *fault) error {
			raw, err := rawOf(data)
			if err != nil {
				return err
			}
			return reply(ctx, busReply{Data: raw, Fault: f})
		},
	}
	return m.s.dispatch(ctx, q, a.Data)
}
