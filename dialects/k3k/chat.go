package k3k

import (
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// longestMessage is how long a chat message may be, in bytes (PROTOCOL.md 9).
const longestMessage = 4096

// chatActions are what clients ask of the namespace chat (PROTOCOL.md 9).
var chatActions = map[string]handler{
	"send_message": to((*seat).sendMessage),
	"enable_chat": to(func(t *seat, ctx context.Context, _ nothing) error {
		return t.session.Do(ctx, bridge.AllowChat{On: true})
	}),
	"disable_chat":            to(func(t *seat, ctx context.Context, _ nothing) error { return t.session.Do(ctx, bridge.AllowChat{}) }),
	"clear_history":           to(func(t *seat, ctx context.Context, _ nothing) error { return t.session.Do(ctx, bridge.ClearChat{}) }),
	"set_last_seen_timestamp": to((*seat).setSeen),
}

// sendMessage handles send_message.
func (t *seat) sendMessage(ctx context.Context, q say) error {
	if *q.Content == "" {
		return nil
	}
	m := bridge.Say{ID: bridge.NewMessageID(), Text: cut(*q.Content, longestMessage)}
	switch q.Scope {
	case group:
		m.Group = *q.Target
	case private:
		if err := m.To.UnmarshalText([]byte(*q.Target)); err != nil {
			return errUnread
		}
	}
	if err := t.session.Do(ctx, m); err != nil {
		return t.reportUndelivered(err)
	}
	return nil
}

// reportUndelivered reports a chat message that the room has not accepted. The web client displays
// no errors of this namespace, so a chat line follows unless the protocol has a code for the cause.
func (t *seat) reportUndelivered(cause error) error {
	switch bridge.CodeOf(cause) {
	case bridge.NotSupported: // chat is off, or the recipient cannot display private messages
		return refuse("chat_disabled")
	case bridge.Forbidden:
		return cause
	}
	if err := t.s.report(nsChat, refuse(outcomeOf(cause).code)); err != nil {
		return err
	}
	return t.sendNotice(dialects.UndeliveredNotice(cause))
}

// sendNotice sends this client a chat line from the server. Clients look up the author of a line,
// so the server joins for its duration.
func (t *seat) sendNotice(text string) error {
	if t.notifier == nil {
		t.notifier = newMember(dialects.RestartAnnouncer(dialects.ServerName))
	}
	id := t.notifier.who().ID
	if err := t.s.say(nsControl, "joined", t.arrival(t.notifier)); err != nil {
		return err
	}
	d := saidDoc(bridge.Said{ID: bridge.NewMessageID(), From: id, Text: text})
	d.Notice = true
	if err := t.s.say(nsChat, "message_sent", d); err != nil {
		return err
	}
	return t.s.say(nsControl, "left", idDoc{id})
}

// said tells a chat message. Its sender is told, too.
func (t *seat) said(ctx context.Context, e bridge.Said) error {
	if e.Text == "" {
		return nil // only what another dialect has added
	}
	if err := t.show(ctx, e.From); err != nil {
		return err
	}
	return t.tellSaid(e)
}

func (t *seat) tellSaid(e bridge.Said) error {
	return t.s.sayAt(e.At, nsChat, "message_sent", saidDoc(e))
}

// saidDoc is a chat message on the wire. The target of a private one is who gets
// it, in both copies.
func saidDoc(e bridge.Said) said {
	d := said{ID: e.ID, Source: e.From, Content: cut(e.Text, longestMessage), Scope: string(global)}
	switch {
	case !e.To.IsZero():
		d.Scope, d.Target = string(private), e.To.String()
	case e.Group != "":
		d.Scope, d.Target = string(group), e.Group
	}
	return d
}

func (t *seat) chatCleared(_ context.Context, e bridge.ChatCleared) error {
	return t.s.say(nsChat, "history_cleared", issuedBy{e.By})
}

// marks are how far somebody has read.
type marks struct {
	Room    time.Time            `json:"room,omitzero"`
	Private map[string]time.Time `json:"private,omitempty"`
	Group   map[string]time.Time `json:"group,omitempty"`
}

// Bounds of the private marks, and of the group marks. All marks must fit into a resumption token.
const (
	maxMarks     = 256
	maxMarkBytes = 10 << 10 // of the ids or names together
)

// setSeen handles set_last_seen_timestamp. The mark is private, and survives a resumption.
func (t *seat) setSeen(_ context.Context, q seen) error {
	m := &t.s.pass.Seen
	switch q.Scope {
	case private:
		return mark(&m.Private, *q.Target, q.at())
	case group:
		return mark(&m.Group, *q.Target, q.at())
	default:
		m.Room = q.at()
	}
	return nil
}

// mark stores a mark. It evicts the oldest others to stay within the bounds.
func mark(all *map[string]time.Time, target string, at time.Time) error {
	if len(target) > maxMarkBytes {
		return bridge.Errorf(bridge.BadRequest, "the target is longer than %d bytes", maxMarkBytes)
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

// chatState is the chat as it is at the join, newest first.
func (t *seat) chatState(at bridge.Snapshot) chatState {
	seen := t.s.pass.Seen
	c := chatState{
		Enabled: t.room.Chat, Room: []said{}, Groups: []groupHistory{}, Private: []privateHistory{},
		SeenRoom: when(seen.Room), SeenPrivate: stamps(seen.Private), SeenGroup: stamps(seen.Group),
	}
	for i := range at.Chat {
		e := at.Chat[len(at.Chat)-1-i]
		if e.Text == "" {
			continue
		}
		d := saidDoc(e)
		d.Timestamp = when(e.At)
		c.Room = append(c.Room, d)
	}
	for _, g := range t.me.groups() {
		c.Groups = append(c.Groups, groupHistory{g, []said{}})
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
