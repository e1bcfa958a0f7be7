package nkmedia

import (
	"cmp"
	"context"
	"encoding/json"

	"dragoman/bridge"
)

// Attributes of a message of the log.
const (
	attrAPI     = Name + "/api" // the API session of its sender
	attrMessage = Name + "/msg" // as it came; left out where it is just a text
)

// misspelled is what the documentation calls the timestamp of a message (PROTOCOL.md
// 6.5).
const misspelled = "timestmap" //nolint:misspell // as it is there

// plainMessage is the form in which the browser client says something.
type plainMessage struct {
	Type string `json:"type"`
	Text string `json:"text"`
}

// sayOf turns a message into a room command. Other dialects see only the readable part of a
// structured message.
func (s *speaker) sayOf(msg json.RawMessage) (bridge.Say, error) {
	say := bridge.Say{ID: bridge.NewMessageID(), Text: readable(msg), Attrs: map[string]string{attrAPI: s.api}}
	plain, err := encode(plainMessage{"text", say.Text})
	if err != nil {
		return say, err
	}
	if !sameJSON(plain, msg) {
		say.Attrs[attrMessage] = string(msg)
	}
	return say, nil
}

func sameJSON(a, b []byte) bool {
	var x, y map[string]any
	if json.Unmarshal(a, &x) != nil || json.Unmarshal(b, &y) != nil {
		return false
	}
	first, err := encode(x)
	second, err2 := encode(y)
	return err == nil && err2 == nil && string(first) == string(second)
}

// readable returns the text of a message: a field with a known name (the browser client's is
// textMessage), else its only text field, else the whole JSON.
func readable(msg json.RawMessage) string {
	var all map[string]any
	if json.Unmarshal(msg, &all) != nil {
		return string(msg)
	}
	for _, key := range []string{"text", "textMessage", "msg", "message", "body"} {
		if s, ok := all[key].(string); ok && s != "" {
			return s
		}
	}
	only := ""
	for key, v := range all {
		s, ok := v.(string)
		switch {
		case !ok || s == "" || key == "type":
		case only != "":
			return string(msg) // which of them?
		default:
			only = s
		}
	}
	return cmp.Or(only, string(msg))
}

// entry renders a message of the log. Our fields override the sender's fields of the same name
// (PROTOCOL.md 6.5).
func entry(e bridge.Said) (json.RawMessage, error) {
	all := map[string]json.RawMessage{}
	text := []byte(e.Attrs[attrMessage])
	if len(text) == 0 || json.Unmarshal(text, &all) != nil {
		plain, err := encode(plainMessage{"text", e.Text})
		if err != nil || json.Unmarshal(plain, &all) != nil {
			return nil, err
		}
	}
	session := e.Attrs[attrAPI]
	if session == "" {
		session = e.From.String()
	}
	for key, v := range (object{
		"msg_id": e.Number, "user_id": e.Name, "session_id": session,
		"timestamp": e.At.UnixMicro(), misspelled: e.At.UnixMicro(),
	}) {
		raw, err := encode(v)
		if err != nil {
			return nil, err
		}
		all[key] = raw
	}
	return encode(all)
}

// logMessage handles msglog_send. The client speaks from its seat if it has one, or
// else from a hidden one; the answer waits for the number that the room gives.
func (s *speaker) logMessage(ctx context.Context, q *request) (any, error) {
	room, err := s.confIn(q)
	if err != nil {
		return nil, err
	}
	say, err := s.sayOf(q.v.raw("msg"))
	if err != nil {
		return nil, err
	}
	x, err := s.chatSeat(ctx, room)
	if err != nil {
		return nil, err
	}
	id := say.ID // the timer must not keep the message alive
	s.says[id] = q
	s.c.After(answerTime, func(ctx context.Context) error { // the room may have ended meanwhile
		unanswered := s.says[id]
		if unanswered == nil {
			return nil
		}
		delete(s.says, id)
		s.releaseChatSeat(ctx, x)
		return unanswered.answer(ctx, nil, refuse(timeout))
	})
	if err := x.Do(ctx, say); err != nil {
		delete(s.says, say.ID)
		s.releaseChatSeat(ctx, x)
		return nil, translated(err, map[bridge.Code]int{bridge.BadRequest: invalidParameters})
	}
	if err := x.Do(ctx, bridge.Touch{}); err != nil {
		s.log.Debug("touch", "err", err)
	}
	q.after(func(ctx context.Context) error {
		s.releaseChatSeat(ctx, x)
		return nil
	})
	return nil, errLater
}

// visitor is a hidden seat that was taken to say something.
type visitor struct{ *speaker }

func (v visitor) event(ctx context.Context, e bridge.Event) error {
	if said, ok := e.(bridge.Said); ok {
		return v.numbered(ctx, said)
	}
	return nil
}

// lost implements seatHandler: what was not numbered by now never will be.
func (v visitor) lost(context.Context, error) error { return nil }

// chatSeat returns the seat from which the client posts to a room: a visible one if anybody is there
// to see it, else that of its watch, else a new hidden one.
func (s *speaker) chatSeat(ctx context.Context, room bridge.RoomID) (*bridge.Session, error) {
	t, err := s.reader(ctx, room)
	switch w := s.watches[room]; {
	case err != nil:
		return nil, err
	case t != nil:
		t.busy()
		return t.session, nil
	case w != nil:
		return w.session, nil
	}
	return s.visit(ctx, room, visitor{s})
}

// releaseChatSeat gives up a seat that was taken to say something.
func (s *speaker) releaseChatSeat(ctx context.Context, x *bridge.Session) {
	if _, ok := s.handlers[x].(visitor); ok {
		s.leave(ctx, x)
	}
}

// numbered answers the msglog_send of a message once the room has numbered it.
func (s *speaker) numbered(ctx context.Context, e bridge.Said) error {
	q := s.says[e.ID]
	if q == nil {
		return nil
	}
	delete(s.says, e.ID)
	return q.answer(ctx, object{"msg_id": e.Number}, nil)
}

// said sends msglog_new_msg. Private and group messages are not part of the log.
func (w *watch) said(ctx context.Context, e bridge.Said) error {
	if err := w.numbered(ctx, e); err != nil {
		return err
	}
	if e.Number == 0 || !w.hears() {
		return nil
	}
	body, err := entry(e)
	if err != nil {
		return err
	}
	return w.deliver(topic{mediaClass, confClass, "msglog_new_msg", string(w.room)}, body)
}

// messageLog handles msglog_get: what the room has kept.
func (s *speaker) messageLog(ctx context.Context, q *request) (any, error) {
	room, err := s.confIn(q)
	if err != nil {
		return nil, err
	}
	t, err := s.reader(ctx, room)
	if err != nil {
		return nil, err
	}
	if t != nil {
		t.busy()
	}
	all := []json.RawMessage{}
	err = s.visiting(ctx, room, func(x *bridge.Session) error {
		for _, e := range x.At.Chat {
			one, err := entry(e)
			if err != nil {
				return err
			}
			all = append(all, one)
		}
		return x.Do(ctx, bridge.Touch{})
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}
