package spreed

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// Attributes of a chat message that let other Spreed clients get it unchanged.
const (
	attrChat    = "spreed/chat"    // the message without its text, as JSON
	attrChannel = "spreed/channel" // the whole document, if it arrived on a data channel
)

// maxMids is the maximum number of message ids stored per member while they await a read receipt.
const maxMids = 64

// onChat handles Chat from the socket, in the order of PROTOCOL.md 5.13.
func (h *connHandler) onChat(ctx context.Context, r wire.Request) error {
	if r.Chat == nil || r.Chat.Chat == nil {
		return nil
	}
	c := *r.Chat
	if !c.Chat.NoEcho {
		if err := h.unicast(address{id: h.me}, h.id, c); err != nil {
			return err
		}
	}
	m := *c.Chat
	m.Time = formatTime(time.Now())
	c.Chat = &m
	if c.To == "" || h.meeting != nil && h.meeting.session.IsChatCommand(m.Message) {
		h.counts.broadcastChats.Add(1)
		return h.reportChat(r.Iid, c, h.chatToRoom(ctx, c))
	}
	h.counts.unicastChats.Add(1)
	return h.reportChat(r.Iid, c, h.chatToOne(ctx, c))
}

// chatToOne sends a private chat document, and confirms it if it was delivered.
func (h *connHandler) chatToOne(ctx context.Context, c wire.Chat) error {
	to, ok := h.route(c.To)
	switch contact := c.Chat.Status != nil && c.Chat.Status.ContactRequest != nil; {
	case contact && ok && !to.to.virtual:
		return h.sendContact(ctx, to.to.id, c)
	case contact:
		return nil
	case !ok:
		return bridge.Errorf(bridge.NotFound, "the recipient's session does not exist").WithReason("refusal.noParticipant")
	case to.member != nil:
		return h.meeting.sendPrivate(ctx, to.member, c, nil)
	}
	if err := h.deliver(ctx, to.to.id, c); err != nil {
		return err
	}
	return h.confirmSent(c.To, c.Chat.Mid)
}

// confirmSent sends the client the "sent" state of a private message.
func (h *connHandler) confirmSent(to, mid string) error {
	if mid == "" {
		return nil
	}
	return h.unicast(address{id: h.me}, h.id, wire.Chat{To: to, Type: wire.TypeChat, Chat: &wire.Message{
		Mid: mid, Status: &wire.ChatStatus{State: wire.StateSent},
	}})
}

// chatToRoom sends a chat document to the room. There is no confirmation.
func (h *connHandler) chatToRoom(ctx context.Context, c wire.Chat) error {
	if h.meeting == nil {
		return bridge.Errorf(bridge.Closed, "you are not in a room").WithReason("refusal.notInRoom")
	}
	text := plainText(*c.Chat)
	if text == "" {
		data, err := json.Marshal(c)
		if err != nil {
			return err
		}
		return h.meeting.session.Do(ctx, bridge.Send{Topic: topicBroadcast, Data: data})
	}
	say, err := newSay(*c.Chat, text)
	if err != nil {
		return err
	}
	if c.To != "" { // a private command, whose recipient need not exist
		say.To = h.meeting.self.ID
	}
	return h.meeting.session.Do(ctx, say)
}

// newSay converts a chat message to the room's Say command.
func newSay(m wire.Message, text string) (bridge.Say, error) {
	if m.Message == text {
		m.Message = ""
	}
	m.Time = ""
	extra, err := json.Marshal(m)
	return bridge.Say{ID: bridge.NewMessageID(), Text: text, Attrs: map[string]string{attrChat: string(extra)}}, err
}

// plainText returns a message as text for other dialects: a file becomes its name and size, a location its
// coordinates (PROTOCOL.md 14.11). It returns "" if the message has no readable content.
func plainText(m wire.Message) string {
	if m.Status == nil {
		return m.Message
	}
	var lines []string
	if f := m.Status.FileInfo; f != nil {
		lines = append(lines, fmt.Sprintf("[file] %s (%d bytes)", f.Name, f.Size))
	}
	if g := m.Status.Geolocation; g != nil && g.Latitude != nil && g.Longitude != nil {
		lines = append(lines, fmt.Sprintf("[location] %.6f, %.6f", *g.Latitude, *g.Longitude))
	}
	if len(lines) == 0 {
		return m.Message
	}
	return strings.Join(lines, "\n")
}

// handlePrivateChat sends a private chat document to a member and reports a failure to the client. raw is the
// document as received on a data channel, or nil if it arrived on the WebSocket.
func (m *meeting) handlePrivateChat(ctx context.Context, x *member, c wire.Chat, raw []byte) error {
	return m.handler.reportChat("", c, m.sendPrivate(ctx, x, c, raw))
}

// sendPrivate is like handlePrivateChat, but returns a failure instead of reporting it.
func (m *meeting) sendPrivate(ctx context.Context, x *member, c wire.Chat, raw []byte) error {
	if err := m.handler.checkFields(c.Chat.Mid); err != nil {
		return err
	}
	text := plainText(*c.Chat)
	var err error
	switch {
	case text != "" && !m.session.IsChatCommand(text) && m.isRejoining(ctx, x):
		err = m.handler.deliver(ctx, x.ID, c)
	case text != "":
		return m.sendPrivateText(ctx, x, c, text, raw)
	case x.virtual():
		err = m.forwardChatStatus(ctx, x, c.Chat.Status)
	case raw != nil && !x.Away:
		return m.calls.forward(ctx, x, raw)
	default:
		err = m.handler.deliver(ctx, x.ID, c)
	}
	if err != nil || raw != nil {
		return err
	}
	return m.handler.confirmSent(c.To, c.Chat.Mid)
}

// isRejoining reports whether a member's client has reconnected, and has yet to repeat its Hello. Documents reach it over
// the bus. For a client that is still disconnected, the room holds messages.
func (m *meeting) isRejoining(ctx context.Context, x *member) bool {
	if x.virtual() || !x.Away {
		return false
	}
	answers, err := m.handler.bus.roundTrip(ctx, x.ID, topicLookup, busRequest{})
	return err == nil && !answers[0].Lingers
}

// sendPrivateText sends a private message through the room, and reports it as sent or delivered.
func (m *meeting) sendPrivateText(ctx context.Context, x *member, c wire.Chat, text string, raw []byte) error {
	say, err := newSay(*c.Chat, text)
	if err != nil {
		return err
	}
	say.To = x.ID
	if raw != nil && !x.virtual() && len(raw)+len(text) < bridge.MaxText/2 {
		say.Attrs[attrChannel] = string(raw)
	}
	if err := m.session.Do(ctx, say); err != nil {
		if x.virtual() && !x.Shows.Has(bridge.ShowsPrivateChat) && !m.room.NoChat {
			return m.sendPrivateNote(x, bridge.NewNotice("notice.spreed.noPrivateChat"))
		}
		return err
	}
	mid := c.Chat.Mid
	if mid == "" {
		return nil
	}
	if raw == nil {
		if err := m.handler.confirmSent(x.id, mid); err != nil {
			return err
		}
	}
	if !x.virtual() {
		return nil // the recipient's client sends its own receipts
	}
	mids := append(m.mids[x.ID], mid)
	m.mids[x.ID] = mids[max(0, len(mids)-maxMids):]
	return m.sendChatStatus(x, &wire.ChatStatus{State: wire.StateDelivered, Mid: mid})
}

// forwardChatStatus forwards typing indicators and read receipts to a member of another dialect.
func (m *meeting) forwardChatStatus(ctx context.Context, x *member, st *wire.ChatStatus) error {
	switch {
	case st == nil:
		return nil
	case st.Typing != "":
		return m.session.Do(ctx, bridge.Typing{To: x.ID, On: st.Typing == wire.TypingStart})
	case len(st.SeenMids) > 0:
		return m.session.Do(ctx, bridge.Seen{Scope: x.ID.String(), At: time.Now()})
	}
	return nil // other dialects have no delivery receipts
}

// sendChatStatus sends the client a chat status from a member.
func (m *meeting) sendChatStatus(x *member, st *wire.ChatStatus) error {
	return m.unicast(x, wire.Chat{To: m.handler.id, Type: wire.TypeChat, Chat: &wire.Message{
		Time: formatTime(time.Now()), NoEcho: true, Status: st,
	}})
}

// sendPrivateNote sends the client a private note from a member, if Config.Notes is set.
func (m *meeting) sendPrivateNote(x *member, note bridge.Notice) error {
	if !m.handler.cfg.Notes {
		return nil
	}
	return m.unicast(x, m.handler.noteTo(m.handler.id, note))
}

// noteTo returns a note as a private chat document for a session.
func (h *connHandler) noteTo(id string, note bridge.Notice) wire.Chat {
	return wire.Chat{To: id, Type: wire.TypeChat, Chat: &wire.Message{
		Message: "* " + h.conn.FormatNotice(note), Time: formatTime(time.Now()), NoEcho: true,
	}}
}

// onSaid forwards a chat message to the client (PROTOCOL.md 14.11).
func (m *meeting) onSaid(e bridge.Said) error {
	if e.From == m.self.ID || e.Group != "" || e.Attrs[attrNotice] != "" {
		return nil // own messages were already echoed; Spreed has no group chat, and needs no notice
	}
	extra, spreed := e.Attrs[attrChat]
	x := m.visibleMember(e.From)
	if x == nil {
		// The message is from the chat history, and its sender has left.
		p := bridge.Participant{ID: e.From, Name: e.Name}
		if spreed {
			p.Dialect = Name
		}
		x = &member{memberState: memberState{id: m.handler.ids.of(p)}}
		x.update(p)
	}
	if e.To.IsZero() {
		return m.broadcastShared(x, [4]any{e.At, e.Text, extra, spreed}, func() any { return wire.Chat{Type: wire.TypeChat, Chat: new(messageOf(e))} })
	}
	msg := messageOf(e)
	if raw, ok := e.Attrs[attrChannel]; ok && m.calls.trySendOnce(x, channelMessage{id: e.ID, mid: msg.Mid}, []byte(raw)) {
		return nil
	}
	if !spreed {
		msg.Mid = e.ID.String()
	}
	return m.unicast(x, wire.Chat{To: m.handler.id, Type: wire.TypeChat, Chat: &msg})
}

// messageOf converts a chat message to its wire form.
func messageOf(e bridge.Said) (msg wire.Message) {
	if extra, spreed := e.Attrs[attrChat]; !spreed {
		msg.NoEcho = true
	} else if json.Unmarshal([]byte(extra), &msg) != nil {
		msg = wire.Message{}
	}
	if msg.Message == "" {
		msg.Message = e.Text
	}
	msg.Time = formatTime(e.At)
	return msg
}

// onTyping reports that a member is typing to the client. The protocol has no typing indicator for room chat.
func (m *meeting) onTyping(e bridge.TypingNow) error {
	x := m.members.Get(e.From)
	if x == nil || e.To != m.self.ID {
		return nil
	}
	state := wire.TypingStop
	if e.On {
		state = wire.TypingStart
	}
	return m.sendChatStatus(x, &wire.ChatStatus{Typing: state})
}

// onSeen reports that a member has read the client's private messages.
func (m *meeting) onSeen(e bridge.SeenBy) error {
	x := m.members.Get(e.By)
	if x == nil || e.Scope != m.self.ID.String() || len(m.mids[x.ID]) == 0 {
		return nil
	}
	mids := m.mids[x.ID]
	delete(m.mids, x.ID)
	return m.sendChatStatus(x, &wire.ChatStatus{SeenMids: mids})
}
