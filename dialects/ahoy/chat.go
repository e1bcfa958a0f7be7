package ahoy

import (
	"bytes"
	"context"
	"encoding/json"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Between Ahoy members the original message object is sent along with the plain text, so that it arrives byte for
// byte (PROTOCOL.md 4.8, 10.5).
const (
	chatAttr  = "ahoy/message" // attribute of a bridge.Said
	chatTopic = "ahoy/message" // topic of a bridge.Data, for messages that only Ahoy clients understand
)

// chat handles CHAT_MESSAGE_request (PROTOCOL.md 4.8).
func (ms *membership) chat(ctx context.Context, m message) (result, error) {
	q, err := decodeBody[chatBody](m)
	if err != nil {
		return result{}, err
	}
	var body chatText
	if err := json.Unmarshal(q.Message, &body); err != nil || body.Text == nil {
		return result{}, &bridge.Error{Code: bridge.BadRequest, Msg: "message.text is missing", Err: err}
	}
	text, forAll := unwrapChat(*body.Text)
	if !forAll {
		return result{}, ms.session.Do(ctx, bridge.Send{Topic: chatTopic, Data: q.Message})
	}
	say := bridge.Say{ID: bridge.NewMessageID(), Text: text}
	if !isPlainChat(q.Message, *body.Text, text) {
		say.Attrs = map[string]string{chatAttr: string(q.Message)}
	}
	return result{}, ms.session.Do(ctx, say)
}

// isPlainChat reports whether a message equals the result of wrapChat for its text, as is true for the web
// client's messages. Such a message need not be sent along with the text.
func isPlainChat(message json.RawMessage, text, plain string) bool {
	var all map[string]json.RawMessage
	chat, err := webChatText(plain)
	return err == nil && json.Unmarshal(message, &all) == nil && len(all) == 1 && chat == text
}

// unwrapChat extracts the plain text from a message's text field. It returns false if the message is meaningless
// to other dialects: an application's control message, or empty text (PROTOCOL.md 10.5).
func unwrapChat(s string) (text string, forAll bool) {
	var object struct {
		Chat string `json:"chat"`
	}
	var plain *string
	switch data := bytes.TrimSpace([]byte(s)); {
	case !json.Valid(data):
	case data[0] == '{' || data[0] == '[':
		_ = json.Unmarshal(data, &object) // without a string in chat, it is a control message
		s = object.Chat
	case json.Unmarshal(data, &plain) == nil && plain != nil:
		s = *plain
	}
	return s, s != ""
}

// wrapChat builds the message object for a plain text. The web client drops a text field that is not JSON.
func wrapChat(s string) (json.RawMessage, error) {
	chat, err := webChatText(s)
	if err != nil {
		return nil, err
	}
	return dialects.EncodeJSON(map[string]string{"text": chat})
}

// webChatText encodes a plain text as the web client does.
func webChatText(s string) (string, error) {
	b, err := dialects.EncodeJSON(map[string]string{"chat": s})
	return string(b), err
}

// onSaid renders a chat message that was sent to the whole room. Private and group messages are dropped, because
// they would look public.
func (ms *membership) onSaid(_ context.Context, e bridge.Said) error {
	if e.From == ms.me.info().ID || !e.To.IsZero() || e.Group != "" {
		return nil
	}
	from := memberRef{Name: e.Name, MemberID: ms.memberID(e.From)}
	if m := ms.participants.Get(e.From); m != nil {
		from = m.ref()
		if err := ms.announceDelayed(m); err != nil {
			return err
		}
	}
	if raw := json.RawMessage(e.Attrs[chatAttr]); raw != nil && json.Valid(raw) {
		return ms.sendChatMessage(from, raw)
	}
	return ms.sendChat(from, e.Text)
}

// sendChat sends a plain text as a chat message.
func (ms *membership) sendChat(from memberRef, text string) error {
	type key string
	message, err := ms.session.EncodeOnce(key(text), func() ([]byte, error) { return wrapChat(text) })
	if err != nil {
		return err
	}
	return ms.sendChatMessage(from, message)
}

func (ms *membership) sendChatMessage(from memberRef, message json.RawMessage) error {
	return ms.sendShared("CHAT_MESSAGE_indication", [2]any{from, string(message)}, &chatIndication{From: from, Message: message})
}

// onData renders a chat message that only Ahoy clients understand.
func (ms *membership) onData(_ context.Context, e bridge.Data) error {
	m := ms.participants.Get(e.From)
	if e.Topic != chatTopic || m == nil || m == ms.me || !json.Valid(e.Data) {
		return nil
	}
	return ms.sendChatMessage(m.ref(), e.Data)
}

// sendNote sends a chat message about an event that the protocol cannot express. The sender is the member
// concerned, because some clients drop messages of unknown members.
func (ms *membership) sendNote(about *member, note bridge.Notice) error {
	if !ms.handler.cfg.Notes {
		return nil
	}
	if err := ms.announceDelayed(about); err != nil {
		return err
	}
	return ms.sendChat(about.ref(), "["+ms.handler.conn.FormatNotice(note)+"]")
}
