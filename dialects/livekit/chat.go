package livekit

import (
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"encoding/json"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// The topics of chat: of text streams, and of the copies that components-js sends for old
// clients (PROTOCOL.md 13.3).
const (
	chatTopic    = "lk.chat"
	oldChatTopic = "lk-chat-topic"
)

// Attributes of a message in the room: what a stream has beside its text.
const (
	saidID    = "livekit/id"
	saidExtra = "livekit/attributes"
)

// attrPrivate is the attribute of a stream by which a client can see that it alone was told.
const attrPrivate = "bridge.private"

const (
	maxStreams = 64     // texts that a client may be in the middle of
	maxChunk   = 15_000 // bytes of a text in one packet
	maxKey     = 128    // bytes of the id of a stream
)

// message is a text that comes in parts.
type message struct {
	id, extra string
	text      []byte
	packed    bool
	to        []bridge.ParticipantID
	all       bool
}

// hears takes what of a packet is chat, which the room tells to all dialects, this one
// included. It reports whether it was. Texts that are changed later are not: other dialects
// know no such thing.
func (d *data) hears(ctx context.Context, p *livekit.DataPacket, to []bridge.ParticipantID, all bool) bool {
	switch v := p.GetValue().(type) {
	case *livekit.DataPacket_ChatMessage:
		c := v.ChatMessage
		if c.GetDeleted() || c.EditTimestamp != nil {
			return false
		}
		d.say(ctx, &message{id: c.GetId(), text: []byte(c.GetMessage()), to: to, all: all})
		return true
	case *livekit.DataPacket_User:
		if v.User.GetTopic() != oldChatTopic {
			return false
		}
		old := struct {
			ID, Message  string
			IgnoreLegacy bool
		}{}
		if json.Unmarshal(v.User.GetPayload(), &old) == nil && !old.IgnoreLegacy {
			d.say(ctx, &message{id: old.ID, text: []byte(old.Message), to: to, all: all})
		}
		return true
	case *livekit.DataPacket_StreamHeader:
		return d.begin(ctx, v.StreamHeader, to, all)
	case *livekit.DataPacket_StreamChunk:
		return d.more(v.StreamChunk)
	case *livekit.DataPacket_StreamTrailer:
		m := d.take(v.StreamTrailer.GetStreamId())
		if m != nil {
			d.say(ctx, m)
		}
		return m != nil
	}
	return false
}

// begin notes a text. Short ones are all in the header (PROTOCOL.md 13.2).
func (d *data) begin(ctx context.Context, h *livekit.DataStream_Header, to []bridge.ParticipantID, all bool) bool {
	if h.GetTopic() != chatTopic || h.GetTextHeader() == nil || h.GetTextHeader().GetOperationType() != livekit.DataStream_CREATE {
		return false
	}
	d.take(h.GetStreamId())
	if len(h.GetStreamId()) > maxKey || h.GetTotalLength() > bridge.MaxText || len(d.writing) >= maxStreams {
		d.t.s.c.Refused()
		return true
	}
	m := &message{id: h.GetStreamId(), to: to, all: all, packed: h.GetCompression() == livekit.DataStream_DEFLATE_RAW}
	if len(h.GetAttributes()) > 0 {
		text, _ := json.Marshal(h.GetAttributes()) // texts always encode
		m.extra = string(text)
	}
	if h.InlineContent != nil {
		m.text = h.GetInlineContent()
		d.say(ctx, m)
		return true
	}
	d.writing = append(d.writing, m)
	return true
}

// more adds to a text.
func (d *data) more(c *livekit.DataStream_Chunk) bool {
	i := slices.IndexFunc(d.writing, func(m *message) bool { return m.id == c.GetStreamId() })
	if i < 0 {
		return false
	}
	m := d.writing[i]
	if len(m.text)+len(c.GetContent()) > bridge.MaxText {
		d.t.s.c.Refused()
		d.take(m.id)
		return true
	}
	m.text = append(m.text, c.GetContent()...)
	return true
}

// take returns a text that the client is in the middle of, and forgets it; nil: there is none.
func (d *data) take(id string) *message {
	i := slices.IndexFunc(d.writing, func(m *message) bool { return m.id == id })
	if i < 0 {
		return nil
	}
	m := d.writing[i]
	d.writing = slices.Delete(d.writing, i, i+1)
	return m
}

// unpack inflates a text, which must not become too long.
func (m *message) unpack() (string, bool) {
	if !m.packed {
		return string(m.text), utf8.Valid(m.text)
	}
	text, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(m.text)), bridge.MaxText+1))
	return string(text), err == nil && len(text) <= bridge.MaxText && utf8.Valid(text)
}

// say gives a text to the room: to all, or to each of some. Clients are not told what is
// refused: LiveKit has no word for it.
func (d *data) say(ctx context.Context, m *message) {
	text, ok := m.unpack()
	if !ok || text == "" {
		d.t.s.c.Refused()
		return
	}
	to := m.to
	if m.all {
		to = []bridge.ParticipantID{{}}
	}
	attrs := map[string]string{saidID: cut(m.id, maxKey)}
	if m.extra != "" {
		attrs[saidExtra] = m.extra
	}
	for _, one := range to {
		err := d.t.session.Do(ctx, bridge.Say{ID: messageID(d.t.self.ID, m.id, one), To: one, Text: text, Attrs: attrs})
		if err != nil {
			d.t.s.c.Log.Info("a message is not taken", "err", err)
			d.t.s.c.Refused()
		}
	}
}

// saidBy tells what somebody says, as a text stream. Senders show their own words themselves.
func (t *seat) saidBy(ctx context.Context, e bridge.Said) error {
	if e.From == t.self.ID || e.Group != "" {
		return nil
	}
	if m := t.members[e.From]; m != nil {
		if err := t.introduce(ctx, m); err != nil {
			return err
		}
	} else if t.federates() {
		return nil // see sees
	}
	return t.data.tell(e)
}

// remember tells what was said before the client came. A federation would say it all again.
func (d *data) remember(chat []bridge.Said) {
	if d.t.federates() {
		return
	}
	for _, e := range chat {
		if err := d.tell(e); err != nil {
			d.t.s.c.Log.Debug("an old message is lost", "err", err)
		}
	}
}

// tell writes a text stream in the form that all clients know (PROTOCOL.md 13.2). Its end must
// have no attributes: one of them would die of it.
func (d *data) tell(e bridge.Said) error {
	who := person{identity: foreign + e.From.String()}
	if m := d.t.members[e.From]; m != nil {
		who = m.who()
	}
	id, size, attributes := cmp.Or(e.Attrs[saidID], e.ID.String()), uint64(len(e.Text)), map[string]string{}
	if extra := e.Attrs[saidExtra]; extra != "" {
		_ = json.Unmarshal([]byte(extra), &attributes) // a seat of ours has written it
	}
	if !e.To.IsZero() {
		attributes[attrPrivate] = "true"
	}
	packets := []*livekit.DataPacket{{Value: &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{
		StreamId: id, Timestamp: e.At.UnixMilli(), Topic: chatTopic, MimeType: "text/plain", TotalLength: &size, Attributes: attributes,
		ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: &livekit.DataStream_TextHeader{}},
	}}}}
	for i, part := range parts(e.Text) {
		packets = append(packets, &livekit.DataPacket{Value: &livekit.DataPacket_StreamChunk{
			StreamChunk: &livekit.DataStream_Chunk{StreamId: id, ChunkIndex: uint64(i), Content: []byte(part)}, //nolint:gosec // not below 0
		}})
	}
	packets = append(packets, &livekit.DataPacket{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: id}}})
	for _, p := range packets {
		p.ParticipantIdentity, p.ParticipantSid = who.identity, who.sid
		if err := d.send(p); err != nil {
			return err
		}
	}
	return nil
}

// parts cuts a text into what fits into a packet, between characters.
func parts(text string) (all []string) {
	for len(text) > maxChunk {
		n := maxChunk
		for !utf8.RuneStart(text[n]) {
			n--
		}
		all, text = append(all, text[:n]), text[n:]
	}
	return append(all, text)
}
