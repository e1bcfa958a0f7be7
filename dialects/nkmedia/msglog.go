package nkmedia

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Attributes of a chat message.
const (
	attrAPI     = Name + "/api" // the sender's API session ID
	attrMessage = Name + "/msg" // the original JSON; omitted for a plain text message
)

// misspelled is the name of a message's timestamp in the vendor's documentation (PROTOCOL.md 6.5).
const misspelled = "timestmap" //nolint:misspell // the vendor's spelling

// plainMessage is the form of the browser client's text messages.
type plainMessage struct {
	Type string `json:"type"`
	Text string `json:"text"`
}

// sayOf converts a message to a room command. Other dialects see only the readable text of a structured message.
func (h *connHandler) sayOf(msg json.RawMessage) (bridge.Say, error) {
	say := bridge.Say{ID: bridge.NewMessageID(), Text: readableText(msg), Attrs: map[string]string{attrAPI: h.api}}
	plain, err := dialects.EncodeJSON(plainMessage{"text", say.Text})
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
	first, err := dialects.EncodeJSON(x)
	second, err2 := dialects.EncodeJSON(y)
	return err == nil && err2 == nil && string(first) == string(second)
}

// readableText returns the text of a message: a field with a known name (the browser client uses textMessage),
// otherwise its only text field, otherwise the whole JSON.
func readableText(msg json.RawMessage) string {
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
			return string(msg) // several text fields: ambiguous
		default:
			only = s
		}
	}
	return cmp.Or(only, string(msg))
}

// logEntry encodes an entry of the message log. The server's fields override the sender's fields of the same name
// (PROTOCOL.md 6.5).
func logEntry(e bridge.Said) (json.RawMessage, error) {
	all := map[string]json.RawMessage{}
	text := []byte(e.Attrs[attrMessage])
	if len(text) == 0 || json.Unmarshal(text, &all) != nil {
		plain, err := dialects.EncodeJSON(plainMessage{"text", e.Text})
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
		raw, err := dialects.EncodeJSON(v)
		if err != nil {
			return nil, err
		}
		all[key] = raw
	}
	return dialects.EncodeJSON(all)
}

// sendToLog handles msglog_send. The response waits until the room has numbered the message.
func (h *connHandler) sendToLog(ctx context.Context, q *request) (any, error) {
	room, err := h.requestedRoom(ctx, q)
	if err != nil {
		return nil, err
	}
	say, err := h.sayOf(q.values.raw("msg"))
	if err != nil {
		return nil, err
	}
	wasInRoom := h.inRoom(room)
	x, err := h.chatSession(ctx, room)
	if err != nil {
		return nil, err
	}
	if x.IsChatCommand(say.Text) {
		defer h.releaseChatSession(ctx, x)
		if _, isConsent := x.ChatConsent(say.Text); isConsent && !wasInRoom {
			return nil, refuse(invalidOperation)
		}
		return object{"msg_id": 0}, h.runChatCommand(ctx, room, x, say)
	}
	id := say.ID // the timer must not keep the message alive
	h.pendingMessages[id] = q
	h.conn.After(answerTime, func(ctx context.Context) error { // the room may have ended meanwhile
		unanswered := h.pendingMessages[id]
		if unanswered == nil {
			return nil
		}
		delete(h.pendingMessages, id)
		h.releaseChatSession(ctx, x)
		return unanswered.respond(ctx, nil, refuse(timeout))
	})
	if err := x.Do(ctx, say); err != nil {
		delete(h.pendingMessages, say.ID)
		h.releaseChatSession(ctx, x)
		return nil, remapError(err, map[bridge.Code]int{bridge.BadRequest: invalidParameters})
	}
	if err := x.Do(ctx, bridge.Touch{}); err != nil {
		h.log.Debug("could not reset the room's idle timeout", "err", err)
	}
	q.after(func(ctx context.Context) error {
		h.releaseChatSession(ctx, x)
		return nil
	})
	return nil, errLater
}

// chatSender handles the events of a hidden participant that has joined only to send a message.
type chatSender struct{ *connHandler }

func (s chatSender) onEvent(ctx context.Context, e bridge.Event) error {
	if said, ok := e.(bridge.Said); ok {
		return s.onMessageNumbered(ctx, said)
	}
	return nil
}

// onLost implements eventHandler. A message that has no number yet times out.
func (s chatSender) onLost(context.Context, error) error { return nil }

// chatSession returns the room session from which the client sends a message: a visible participant if the room is
// not empty, otherwise the client's watch, otherwise a new hidden participant.
func (h *connHandler) chatSession(ctx context.Context, room bridge.RoomID) (*bridge.Session, error) {
	h.usesLog = true
	ms, err := h.joinAsReader(ctx, room)
	switch w := h.watches[room]; {
	case err != nil:
		return nil, err
	case ms != nil:
		ms.extendReading()
		return ms.session, nil
	case w != nil:
		return w.session, nil
	}
	return h.joinHidden(ctx, room, chatSender{h})
}

// releaseChatSession leaves the room if x has joined only to send a message.
func (h *connHandler) releaseChatSession(ctx context.Context, x *bridge.Session) {
	if _, ok := h.handlers[x].(chatSender); ok {
		h.leave(ctx, x)
	}
}

// onMessageNumbered responds to the msglog_send of a message once the room has numbered it.
func (h *connHandler) onMessageNumbered(ctx context.Context, e bridge.Said) error {
	q := h.pendingMessages[e.ID]
	if q == nil {
		return nil
	}
	delete(h.pendingMessages, e.ID)
	return q.respond(ctx, object{"msg_id": e.Number}, nil)
}

// onSaid sends msglog_new_msg. Private and group messages are not part of the log.
func (w *watch) onSaid(ctx context.Context, e bridge.Said) error {
	if err := w.onMessageNumbered(ctx, e); err != nil {
		return err
	}
	if e.Number == 0 || !w.mayRead() {
		return nil
	}
	if ms := w.membershipIn(w.room); ms != nil && ms.session.HidesChat(e) {
		return nil
	}
	type key [7]any
	k := key{e.Number, e.At, e.From, e.Name, e.Text, e.Attrs[attrMessage], e.Attrs[attrAPI]}
	body, err := w.session.EncodeOnce(k, func() ([]byte, error) { return logEntry(e) })
	if err != nil {
		return err
	}
	return w.sendConfEvent("msglog_new_msg", json.RawMessage(body))
}

// messageLog handles msglog_get, which returns the room's stored messages.
func (h *connHandler) messageLog(ctx context.Context, q *request) (any, error) {
	room, err := h.requestedRoom(ctx, q)
	if err != nil {
		return nil, err
	}
	h.usesLog = true
	ms, err := h.joinAsReader(ctx, room)
	if err != nil {
		return nil, err
	}
	if ms != nil {
		ms.extendReading()
	}
	all := []json.RawMessage{}
	err = h.withHiddenJoin(ctx, room, func(x *bridge.Session) error {
		chat := x.At.Chat
		if ms != nil {
			chat = slices.DeleteFunc(slices.Clone(chat), ms.session.HidesChat)
		}
		for _, e := range chat {
			one, err := logEntry(e)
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
