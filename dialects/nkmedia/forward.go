package nkmedia

import (
	"context"
	"encoding/json"

	"dragoman/bridge"
)

// question is a request to another connection that awaits its answer.
type question struct {
	answer func(ctx context.Context, a busReply) error
	stop   func() // cancels the timeout
}

// maxQuestions is how many of them may be open.
const maxQuestions = 256

// ask sends a request to another seat of the same bus, or returns NotFound if nobody has it.
// answer is called exactly once, with a Timeout fault if no answer comes in time.
func (s *speaker) ask(ctx context.Context, x *bridge.Session, to bridge.ParticipantID, topic string, q busRequest, answer func(context.Context, busReply) error) error {
	if len(s.asks) >= maxQuestions {
		return bridge.Errorf(bridge.TooMany, "there are too many questions")
	}
	s.lastAsk++
	q.N, q.By = s.lastAsk, s.asker()
	if err := send(ctx, x, to, topic, q); err != nil {
		return err
	}
	n := q.N
	s.asks[n] = &question{answer: answer, stop: s.c.After(2*answerTime, func(ctx context.Context) error {
		delete(s.asks, n)
		return answer(ctx, busReply{Fault: refuse(timeout)})
	})}
	return nil
}

// takeReply hands an answer to the question that waits for it.
func (s *speaker) takeReply(ctx context.Context, data []byte) error {
	var a busReply
	if json.Unmarshal(data, &a) != nil {
		return nil
	}
	q := s.asks[a.N]
	if q == nil {
		return nil
	}
	delete(s.asks, a.N)
	q.stop()
	return q.answer(ctx, a)
}

// askerSeat is the seat on the session bus from which this connection asks about sessions of
// others.
type askerSeat struct{ *speaker }

func (s askerSeat) event(ctx context.Context, e bridge.Event) error {
	if d, ok := e.(bridge.Data); ok && d.Topic == topicAnswer {
		return s.takeReply(ctx, d.Data)
	}
	return nil
}

func (s askerSeat) lost(context.Context, error) error {
	s.askFrom = nil
	return nil
}

// outcome turns an answer into the response for the client.
func (a busReply) outcome() (any, error) {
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

// inquire asks the connection that owns a session, and remembers the session's room. It returns
// NotFound if no client of this dialect has that session.
func (s *speaker) inquire(ctx context.Context, session string, a busRequest, answer func(context.Context, busReply) error) error {
	h := s.d.buses.sessions
	if s.askFrom == nil {
		x, err := s.join(ctx, h.seat(bridge.ParticipantID{}), askerSeat{s})
		if err != nil {
			return err
		}
		s.askFrom = x
	}
	return s.ask(ctx, s.askFrom, h.id(session), topicAsk, a, func(ctx context.Context, a busReply) error {
		if a.Room != "" {
			s.remember(session, a.Room)
		}
		return answer(ctx, a)
	})
}

// forward runs a command on the connection that owns the session. If that connection denies this
// client control, other runs here instead, unless it is nil. The result is errLater, or 100062 if
// there is no such session.
func (s *speaker) forward(ctx context.Context, q *request, other onSpeaker) (any, error) {
	data, err := encode(q.v)
	if err != nil {
		return nil, err
	}
	err = s.inquire(ctx, q.v.text("session_id"), busRequest{Cmd: q.cmd, Data: data}, func(ctx context.Context, a busReply) error {
		if a.Denied && other != nil {
			return q.run(ctx, other)
		}
		data, err := a.outcome()
		return q.answer(ctx, data, err)
	})
	if err != nil {
		return nil, translated(err, map[bridge.Code]int{bridge.NotFound: sessionNotFound})
	}
	return nil, errLater
}

// withPublisher wraps a command that names a publisher. If the client has not heard of that session, its
// owner is first asked which room it is in.
func withPublisher(f onSpeaker) onSpeaker {
	return func(s *speaker, ctx context.Context, q *request) (any, error) {
		id := q.v.text("publisher_id")
		if id == "" || s.knows(id) {
			return f(s, ctx, q)
		}
		err := s.inquire(ctx, id, busRequest{}, func(ctx context.Context, _ busReply) error { return q.run(ctx, f) })
		if err != nil {
			return f(s, ctx, q) // it is of another dialect, or of nobody
		}
		return nil, errLater
	}
}

// asked runs another connection's command on this session.
func (m *media) asked(ctx context.Context, d bridge.Data) error {
	var a busRequest
	if json.Unmarshal(d.Data, &a) != nil {
		return nil
	}
	from, mailbox := d.From, m.mailbox
	tell := func(ctx context.Context, r busReply) error {
		r.N, r.Room = a.N, m.place()
		return m.s.ignoreRefusal(send(ctx, mailbox, from, topicAnswer, r))
	}
	if a.Cmd == "" || !m.s.obeys(a.By) {
		return tell(ctx, busReply{Denied: true})
	}
	q := &request{
		s: m.s, class: mediaClass, subclass: sessionClass, cmd: a.Cmd, named: a.Cmd,
		from: func(ctx context.Context, data any, f *fault) error {
			raw, err := rawOf(data)
			if err != nil {
				return err
			}
			return tell(ctx, busReply{Data: raw, Fault: f})
		},
	}
	return m.s.perform(ctx, q, a.Data)
}
