package k3k

import (
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// longestMessage is the maximum length of a chat message, in bytes (PROTOCOL.md 9).
const longestMessage = 4096

// chatActions maps the actions of the chat namespace to their handlers (PROTOCOL.md 9).
var chatActions = map[string]handler{
	"send_message": decoded((*membership).sendMessage),
	"enable_chat": decoded(func(ms *membership, ctx context.Context, _ noFields) error {
		return ms.session.Do(ctx, bridge.AllowChat{On: true})
	}),
	"disable_chat": decoded(func(t *membership, ctx context.Context, _ noFields) error {
		return t.session.Do(ctx, bridge.AllowChat{})
	}),
	"clear_history": decoded(func(t *membership, ctx context.Context, _ noFields) error {
		return t.session.Do(ctx, bridge.ClearChat{})
	}),
	"set_last_seen_timestamp": decoded((*membership).setSeen),
	"get_history_chunk":       decoded((*membership).sendHistoryChunk),
	"search_history":          decoded((*membership).searchHistory),
}

// sendMessage handles send_message.
func (ms *membership) sendMessage(ctx context.Context, q sendMessageCommand) error {
	if *q.Content == "" {
		return nil
	}
	m := bridge.Say{ID: bridge.NewMessageID(), Text: bridge.Truncate(*q.Content, longestMessage)}
	switch q.Scope {
	case group:
		m.Group = *q.Target
	case private:
		if err := m.To.UnmarshalText([]byte(*q.Target)); err != nil {
			return errBadPayload
		}
	}
	err := ms.session.Do(ctx, m)
	if answer, _ := ms.session.ChatConsent(m.Text); answer != bridge.ConsentUnknown {
		ms.noteChatAnswer(ctx, answer, err == nil)
	}
	if err != nil {
		return ms.reportUndelivered(err)
	}
	return nil
}

// reportUndelivered reports a chat message that the room has not accepted. The web client displays
// no errors of this namespace, so a chat line follows.
func (ms *membership) reportUndelivered(cause error) error {
	code := wireErrorOf(cause).code
	switch bridge.CodeOf(cause) {
	case bridge.NotSupported: // chat is off, or the recipient cannot display private messages
		code = "chat_disabled"
		if !ms.handler.isWebFrontend() {
			return refuse(code)
		}
	case bridge.Forbidden:
		return cause
	}
	if err := ms.handler.reportError(nsChat, refuse(code)); err != nil {
		return err
	}
	return ms.sendNotice(notice.Undelivered(cause))
}

// onSaid sends a chat message to the client. The sender receives its own message, too.
func (ms *membership) onSaid(ctx context.Context, e bridge.Said) error {
	if e.Text == "" {
		return nil // the message has only attachments of another dialect
	}
	if err := ms.announcePending(ctx, e.From); err != nil {
		return err
	}
	return ms.sendChatMessage(e)
}

func (ms *membership) sendChatMessage(e bridge.Said) error {
	doc := saidDoc(e)
	payload, err := ms.session.EncodeOnce(doc, func() ([]byte, error) { return payloadOf("message_sent", doc) })
	if err != nil {
		return err
	}
	return ms.handler.write(nsChat, e.At, payload)
}

// shortenMessage marks where another dialect's message is cut.
func shortenMessage(text string) string {
	const mark = "…"
	if len(text) <= longestMessage {
		return text
	}
	return bridge.Truncate(text, longestMessage-len(mark)) + mark
}

// saidDoc converts a chat message to its wire form. The target of a private message is the recipient, in the
// sender's copy as well.
func saidDoc(e bridge.Said) chatMessage {
	d := chatMessage{ID: e.ID, Source: e.From, Content: shortenMessage(e.Text), Scope: string(global)}
	switch {
	case !e.To.IsZero():
		d.Scope, d.Target = string(private), e.To.String()
	case e.Group != "":
		d.Scope, d.Target = string(group), e.Group
	}
	return d
}

func (ms *membership) onSessionMoved(ctx context.Context, e bridge.SessionMoved) error {
	ms.remindOfConsent(e.At)
	ms.handler.claims.Last.Moved = ms.session.MainRoom() != ms.handler.claims.Room
	if e.Title != "" && ms.me.isOwner() {
		dropOwnerMark(ctx, ms.session)
	}
	if ms.usesLiveKit() { // the move has ended the media connection
		return ms.sendCredentials(ctx, noFields{})
	}
	return nil
}

func (ms *membership) onChatCleared(_ context.Context, e bridge.ChatCleared) error {
	ms.history = nil
	return ms.handler.send(nsChat, "history_cleared", issuedBy{e.By})
}

// readMarks are the times up to which a participant has read each conversation.
type readMarks struct {
	Room    time.Time            `json:"room,omitzero"`
	Private map[string]time.Time `json:"private,omitempty"`
	Group   map[string]time.Time `json:"group,omitempty"`
}

// Limits that apply separately to private and to group read marks. All marks must fit into the record of a
// resumption token.
const (
	maxMarks     = 256
	maxMarkBytes = 10 << 10 // total size of the participant IDs or group names
)

// setSeen handles set_last_seen_timestamp. Other participants do not see the read mark. It survives a resumption.
func (ms *membership) setSeen(_ context.Context, q lastSeenCommand) error {
	m := &ms.handler.claims.Seen
	switch q.Scope {
	case private:
		return storeReadMark(&m.Private, *q.Target, q.at())
	case group:
		return storeReadMark(&m.Group, *q.Target, q.at())
	default:
		m.Room = q.at()
	}
	return nil
}

// storeReadMark stores a read mark. It evicts the oldest marks to stay within the limits.
func storeReadMark(all *map[string]time.Time, target string, at time.Time) error {
	if len(target) > maxMarkBytes {
		return bridge.Errorf(bridge.BadRequest, "the read mark's target is longer than %d bytes", maxMarkBytes)
	}
	if *all == nil {
		*all = map[string]time.Time{}
	}
	m := *all
	delete(m, target)
	size := len(target)
	newestFirst := slices.SortedFunc(maps.Keys(m), func(a, b string) int { return m[b].Compare(m[a]) })
	for i, other := range newestFirst {
		if size += len(other); size > maxMarkBytes || i+1 >= maxMarks {
			delete(m, other)
		}
	}
	m[target] = at
	return nil
}

// chatState returns the chat part of join_success.
func (ms *membership) chatState(at bridge.Snapshot) chatState {
	seen := ms.handler.claims.Seen
	c := chatState{
		Enabled: !ms.room.NoChat, Room: ms.historyDoc(at.Chat), Groups: []groupHistory{}, Private: []privateHistory{},
		SeenRoom: stampOrNil(seen.Room), SeenPrivate: stamps(seen.Private), SeenGroup: stamps(seen.Group),
	}
	for _, g := range ms.me.groups() {
		c.Groups = append(c.Groups, groupHistory{g, ms.historyDoc(nil)})
	}
	return c
}

func stamps(times map[string]time.Time) map[string]stamp {
	all := make(map[string]stamp, len(times))
	for k, t := range times {
		all[k] = stamp(t)
	}
	return all
}
