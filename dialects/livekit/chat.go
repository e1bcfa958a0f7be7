package livekit

import (
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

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
	maxStreams = 1024   // unfinished texts of one client; the Go SDK sends a burst's headers first
	maxChunk   = 15_000 // bytes of a text in one packet
	maxKey     = 128    // bytes of the id of a stream
	idSize     = 16     // bytes of a participant ID
)

// message is a text that comes in parts.
type message struct {
	id, extra string
	text      []byte
	packed    bool
	to        []bridge.ParticipantID // the zero ID is the whole room
	refused   bool                   // the rest of the stream is discarded
}

// size is the memory that an unfinished message retains, in bytes.
func (m *message) size() int { return len(m.text) + len(m.extra) + idSize*len(m.to) }

func errTextTooLong() error {
	return bridge.Errorf(bridge.BadRequest, "the message with its attributes is longer than %d bytes", bridge.MaxText)
}

// hears takes what of a packet is chat, which the room tells to all dialects, this one
// included. It reports whether it was. Texts that are changed later are not: other dialects
// know no such thing.
func (d *data) hears(ctx context.Context, p *livekit.DataPacket, to []bridge.ParticipantID) (chat bool, err error) {
	switch v := p.GetValue().(type) {
	case *livekit.DataPacket_ChatMessage:
		if c := v.ChatMessage; !c.GetDeleted() && c.EditTimestamp == nil {
			return true, d.say(ctx, &message{id: c.GetId(), text: []byte(c.GetMessage()), to: to})
		}
	case *livekit.DataPacket_User:
		if v.User.GetTopic() == oldChatTopic {
			return true, d.sayLegacy(ctx, v.User.GetPayload(), to)
		}
	case *livekit.DataPacket_StreamHeader:
		h := v.StreamHeader
		if h.GetTopic() == chatTopic && h.GetTextHeader() != nil && h.GetTextHeader().GetOperationType() == livekit.DataStream_CREATE {
			return true, d.begin(ctx, h, to)
		}
	case *livekit.DataPacket_StreamChunk:
		return d.more(ctx, v.StreamChunk)
	case *livekit.DataPacket_StreamTrailer:
		if m := d.take(v.StreamTrailer.GetStreamId()); m != nil {
			return true, d.say(ctx, m)
		}
	}
	return false, nil
}

// sayLegacy handles the JSON form of a chat message (PROTOCOL.md 13.3).
func (d *data) sayLegacy(ctx context.Context, payload []byte, to []bridge.ParticipantID) error {
	var old struct {
		ID, Message  string
		IgnoreLegacy bool
	}
	if json.Unmarshal(payload, &old) != nil {
		return d.chatFailed(ctx, bridge.Errorf(bridge.BadRequest, "the message is not valid JSON"))
	}
	if old.IgnoreLegacy {
		return nil
	}
	return d.say(ctx, &message{id: old.ID, text: []byte(old.Message), to: to})
}

// begin notes a text. Short ones are all in the header (PROTOCOL.md 13.2).
func (d *data) begin(ctx context.Context, h *livekit.DataStream_Header, to []bridge.ParticipantID) error {
	d.take(h.GetStreamId())
	if len(h.GetStreamId()) > maxKey {
		return d.chatFailed(ctx, bridge.Errorf(bridge.BadRequest, "the stream ID is longer than %d bytes", maxKey))
	}
	m := &message{id: h.GetStreamId(), to: to, packed: h.GetCompression() == livekit.DataStream_DEFLATE_RAW}
	if len(h.GetAttributes()) > 0 {
		text, _ := json.Marshal(h.GetAttributes()) // texts always encode
		m.extra = string(text)
	}
	if h.InlineContent != nil {
		m.text = h.GetInlineContent()
		return d.say(ctx, m)
	}
	// Evicting the oldest stream keeps abandoned ones from blocking the client's chat for good.
	if len(d.writing) >= maxStreams {
		oldest := d.take(d.writing[0].id)
		if err := d.discard(ctx, oldest, bridge.Errorf(bridge.TooMany, "more than %d messages are unfinished", maxStreams)); err != nil {
			return err
		}
	}
	d.writing = append(d.writing, m)
	if h.GetTotalLength() > bridge.MaxText {
		return d.discard(ctx, m, errTextTooLong())
	}
	return d.checkSize(ctx, m)
}

// more adds a chunk to its text, and reports whether there is such a text.
func (d *data) more(ctx context.Context, c *livekit.DataStream_Chunk) (bool, error) {
	i := slices.IndexFunc(d.writing, func(m *message) bool { return m.id == c.GetStreamId() })
	if i < 0 {
		return false, nil
	}
	m := d.writing[i]
	if m.refused {
		return true, nil
	}
	m.text = append(m.text, c.GetContent()...)
	return true, d.checkSize(ctx, m)
}

// checkSize discards an unfinished message that is too large, by itself or with the others.
func (d *data) checkSize(ctx context.Context, m *message) error {
	total, limit := 0, d.t.s.c.Limits().DataBuffer/2
	for _, o := range d.writing {
		total += o.size()
	}
	switch {
	case len(m.text)+len(m.extra) > bridge.MaxText:
		return d.discard(ctx, m, errTextTooLong())
	case total > limit:
		return d.discard(ctx, m, bridge.Errorf(bridge.TooMany, "unfinished messages exceed %d bytes (half of limits.data_buffer)", limit))
	}
	return nil
}

// discard frees an unfinished message and reports why, once.
func (d *data) discard(ctx context.Context, m *message, why error) error {
	if m.refused {
		return nil
	}
	*m = message{id: m.id, refused: true}
	return d.chatFailed(ctx, why)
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
func (m *message) unpack() (string, error) {
	text := m.text
	if m.packed {
		var err error
		if text, err = io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(m.text)), bridge.MaxText+1)); err != nil {
			return "", bridge.Errorf(bridge.BadRequest, "the message cannot be decompressed")
		}
	}
	switch {
	case len(text)+len(m.extra) > bridge.MaxText:
		return "", errTextTooLong()
	case len(text) == 0:
		return "", bridge.Errorf(bridge.BadRequest, "the message is empty")
	}
	return string(text), nil
}

// say sends a text to the room, once for each destination.
func (d *data) say(ctx context.Context, m *message) error {
	if m.refused {
		return nil
	}
	text, err := m.unpack()
	if err == nil && len(m.to) == 0 {
		err = bridge.Errorf(bridge.NotFound, "the recipient is not in the room")
	}
	if err != nil {
		return d.chatFailed(ctx, err)
	}
	// The room stores the ID, and a substring would retain the client's whole string.
	attrs := map[string]string{saidID: strings.Clone(cut(m.id[:min(len(m.id), 2*maxKey)], maxKey))}
	if m.extra != "" {
		attrs[saidExtra] = m.extra
	}
	// The failure may be reported after this connection's context has ended.
	failed := func(err error) error { return d.chatFailed(context.WithoutCancel(ctx), err) }
	for _, one := range m.to {
		say := bridge.Say{ID: messageID(d.t.self.ID, m.id, one), To: one, Text: text, Attrs: attrs, Paced: true}
		if err := d.flow.Do(ctx, say, failed); err != nil {
			return err
		}
	}
	return nil
}

// saidBy tells what somebody says, as a text stream. Senders show their own words themselves.
func (t *seat) saidBy(ctx context.Context, e bridge.Said) error {
	if e.From == t.self.ID || e.Group != "" {
		return nil
	}
	if m := t.members[e.From]; m != nil {
		// The message is queued even if the WebSocket fails, because the client may resume.
		return errors.Join(t.introduce(ctx, m), t.data.tell(ctx, e))
	}
	if t.federates() {
		return nil // see sees
	}
	return t.data.tell(ctx, e)
}

// remember tells what was said before the client came. A federation would say it all again.
func (d *data) remember(ctx context.Context, chat []bridge.Said) {
	if d.t.federates() {
		return
	}
	for _, e := range chat {
		if err := d.tell(ctx, e); err != nil {
			d.t.s.c.Log.Warn("stored chat message not delivered", "err", err)
		}
	}
}

// tell sends the client a participant's chat message.
func (d *data) tell(ctx context.Context, e bridge.Said) error {
	who := person{identity: foreign + e.From.String()}
	if m := d.t.members[e.From]; m != nil {
		who = m.who()
	}
	return d.sendText(ctx, who, e)
}

// sendText writes a text stream in the form that all clients support (PROTOCOL.md 13.2). The
// trailer has no attributes, because they crash the Go SDK.
func (d *data) sendText(ctx context.Context, who person, e bridge.Said) error {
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
		raw, err := proto.Marshal(p)
		if err != nil {
			return err
		}
		d.queue.Send(ctx, raw)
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
