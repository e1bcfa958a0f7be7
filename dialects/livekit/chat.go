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
	"dragoman/dialects/livekit/internal/api"
)

// The chat topics: one for text streams, and one for the copies that components-js sends for old clients
// (PROTOCOL.md 13.3).
const (
	chatTopic    = "lk.chat"
	oldChatTopic = "lk-chat-topic"
)

// Chat message attributes that preserve a text stream's id, its attributes and the stream that it replies to.
const (
	attrStreamID    = "livekit/id"
	attrStreamAttrs = "livekit/attributes"
	attrReplyTo     = "livekit/reply_to"
)

// attrPrivate is the stream attribute that marks a message as private to its recipient.
const attrPrivate = "bridge.private"

const (
	maxStreams = 1024   // unfinished streams per client; the Go SDK sends a burst's headers first
	maxChunk   = 15_000 // bytes of text per packet
	maxKey     = 128    // bytes of a stream id
	idSize     = 16     // bytes of a participant ID
)

// chatStream is a chat message that arrives in chunks.
type chatStream struct {
	id, extra      string
	replyTo        string
	text           []byte
	deflated       bool
	to             []bridge.ParticipantID // the zero ID is the whole room
	refused        bool                   // the stream is not translated
	blocked        bool                   // the stream is not forwarded either
	copyOnly       bool                   // see needsCopyOnly
	public, notice bool                   // see attrPublic and attrNotice
	guarded        bool                   // see attrGuarded
	hidden         string                 // see attrHiddenReaders
	transcription  bool                   // see attrTranscription

	header     *livekit.DataPacket // not forwarded yet; see delaysHeader
	headerSize int
}

// size is the memory that an unfinished message retains, in bytes.
func (s *chatStream) size() int {
	return len(s.text) + len(s.extra) + len(s.hidden) + s.headerSize + idSize*len(s.to)
}

func errTextTooLong() error {
	return bridge.Errorf(bridge.BadRequest, "the message with its attributes is longer than %d bytes", bridge.MaxText).WithReason("refusal.messageTooLong")
}

// beginStream handles a stream header. A short message is inlined in the header (PROTOCOL.md 13.2).
func (d *dataChannels) beginStream(ctx context.Context, p *livekit.DataPacket, to []bridge.ParticipantID) error {
	h := p.GetStreamHeader()
	d.removeStream(h.GetStreamId())
	s := &chatStream{id: h.GetStreamId(), to: to, deflated: h.GetCompression() == livekit.DataStream_DEFLATE_RAW}
	ms := d.membership
	s.copyOnly, s.public, s.notice = ms.needsCopyOnly(h), ms.hasExtension(h, attrPublic), ms.hasExtension(h, attrNotice)
	if id := h.GetTextHeader().GetReplyToStreamId(); len(id) <= maxKey {
		s.replyTo = id
	}
	s.transcription = ms.hasExtension(h, attrTranscription)
	if s.guarded = ms.hasExtension(h, attrGuarded); s.public {
		s.hidden = ms.encodeHiddenReaders(p)
	}
	if len(h.GetAttributes()) > 0 {
		text, _ := json.Marshal(h.GetAttributes()) // encoding strings cannot fail
		s.extra = string(text)
	}
	if h.InlineContent != nil {
		s.text = h.GetInlineContent()
		return d.sendToRoom(ctx, s)
	}
	if !s.copyOnly && ms.delaysHeader(h) {
		s.header, s.headerSize = p, proto.Size(p)
	}
	// Evicting the oldest stream keeps abandoned ones from blocking the client's chat permanently.
	if len(d.streams) >= maxStreams {
		oldest := d.removeStream(d.streams[0].id)
		if err := d.discard(ctx, oldest, bridge.Errorf(bridge.TooMany, "more than %d messages are unfinished", maxStreams)); err != nil {
			return err
		}
	}
	d.streams = append(d.streams, s)
	if h.GetTotalLength() > bridge.MaxText {
		return d.discard(ctx, s, errTextTooLong())
	}
	return d.checkSize(ctx, s)
}

// checkSize discards an unfinished message that is too large, alone or together with the client's other unfinished
// messages.
func (d *dataChannels) checkSize(ctx context.Context, s *chatStream) error {
	total, limit := 0, d.conn().Limits().DataBuffer/2
	for _, o := range d.streams {
		total += o.size()
	}
	switch {
	case len(s.text)+len(s.extra) > bridge.MaxText:
		return d.discard(ctx, s, errTextTooLong())
	case total > limit:
		return d.discard(ctx, s, bridge.Errorf(bridge.TooMany, "unfinished messages exceed %d bytes (half of limits.data_buffer)", limit))
	}
	return nil
}

// discard gives up translating a message. It reports why, once, if a recipient needs the translation.
func (d *dataChannels) discard(ctx context.Context, s *chatStream, why error) error {
	if err := d.releaseHeader(ctx, s); err != nil || s.refused {
		return err
	}
	*s = chatStream{id: s.id, to: s.to, refused: true, copyOnly: s.copyOnly}
	if !s.copyOnly && !d.membership.needsCopy(s.to) {
		return nil
	}
	return d.chatFailed(ctx, why)
}

// removeStream removes and returns an unfinished chat stream, or nil.
func (d *dataChannels) removeStream(id string) *chatStream {
	i := slices.IndexFunc(d.streams, func(s *chatStream) bool { return s.id == id })
	if i < 0 {
		return nil
	}
	m := d.streams[i]
	d.streams = slices.Delete(d.streams, i, i+1)
	return m
}

// decode returns the message's text, decompressed if necessary. It fails if the text is empty or too long.
func (s *chatStream) decode() (string, error) {
	text := s.text
	if s.deflated {
		var err error
		if text, err = io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(s.text)), bridge.MaxText+1)); err != nil {
			return "", bridge.Errorf(bridge.BadRequest, "the message cannot be decompressed")
		}
	}
	switch {
	case len(text)+len(s.extra) > bridge.MaxText:
		return "", errTextTooLong()
	case !utf8.Valid(text):
		return "", bridge.Errorf(bridge.BadRequest, "the message is not UTF-8")
	case len(text) == 0:
		return "", bridge.Errorf(bridge.BadRequest, "the message is empty").WithReason("refusal.messageEmpty")
	}
	return string(text), nil
}

// sendToRoom sends a chat message to the room, once for each destination.
func (d *dataChannels) sendToRoom(ctx context.Context, s *chatStream) error {
	if s.refused {
		return nil
	}
	text, err := s.decode()
	if err == nil && len(s.to) == 0 && !d.membership.session.IsChatCommand(text) {
		err = bridge.Errorf(bridge.NotFound, "the recipient is not in the room").WithReason("refusal.noParticipant")
	}
	if err != nil {
		return d.discard(ctx, s, err)
	}
	// The room stores the ID, and a substring would retain the client's whole string.
	attrs := map[string]string{attrStreamID: strings.Clone(api.Truncate(s.id[:min(len(s.id), 2*maxKey)], maxKey))}
	if s.extra != "" {
		attrs[attrStreamAttrs] = s.extra
	}
	if s.replyTo != "" {
		attrs[attrReplyTo] = s.replyTo
	}
	// The failure may be reported after this connection's context has ended.
	failed := func(err error) error { return d.chatFailed(context.WithoutCancel(ctx), err) }
	for _, c := range d.membership.chatCommands(s, bridge.Say{Text: text, Attrs: attrs, Paced: true}) {
		if err := d.flow.Do(ctx, c, failed); err != nil {
			return err
		}
	}
	return nil
}

// onSaid forwards a chat message as a text stream. It is not echoed to the sender, whose client displays it by
// itself, nor to a client that has received the original packets.
func (ms *membership) onSaid(ctx context.Context, e bridge.Said) error {
	ms.data.scheduleConfirmation(0)
	isForClient := e.From != ms.self.ID && e.Group == "" && !ms.isWithheld(e)
	if !isForClient || ms.data.takeForwarded(e.ID) {
		return nil
	}
	if m := ms.members.Get(e.From); m != nil {
		// The message is queued even if the WebSocket fails, because the client may resume.
		return errors.Join(ms.announceDelayed(ctx, m), ms.data.sendChat(ctx, e))
	}
	if ms.isFederation() {
		return nil // the sender is not visible to a federated server; see isVisible
	}
	return ms.data.sendChat(ctx, e)
}

// sendHistory sends the chat history to a client that has joined, or the missed messages to one that has reconnected. A
// federated server gets none, because it would repost every message.
func (d *dataChannels) sendHistory(ctx context.Context, chat []bridge.Said) {
	if d.membership.isFederation() {
		return
	}
	fitting := newestThatFit(chat, d.conn().Limits().DataBuffer/2)
	d.reportOmitted(ctx, chat[:len(chat)-len(fitting)])
	for _, e := range fitting {
		if e.Group != "" {
			continue
		}
		if d.membership.members.Get(e.From) == nil && e.Name != "" { // clients know only the names of present participants
			e.Text = e.Name + ": " + e.Text
		}
		if err := d.sendChat(ctx, e); err != nil {
			d.log().Warn("stored chat message not delivered", "err", err)
		}
	}
}

// newestThatFit returns the newest messages whose packets take at most limit bytes in the queue.
func newestThatFit(chat []bridge.Said, limit int) []bridge.Said {
	const overhead = 768 // of a message's header, chunk and trailer packets
	for i, e := range slices.Backward(chat) {
		if limit -= overhead*(1+len(e.Text)/maxChunk) + len(e.Text) + len(e.Attrs[attrStreamAttrs]); limit < 0 {
			return chat[i+1:]
		}
	}
	return chat
}

// sendChat sends the client a participant's chat message.
func (d *dataChannels) sendChat(ctx context.Context, e bridge.Said) error {
	if e.Attrs[bridge.AttrTranscription] != "" {
		return nil
	}
	who := participantView{identity: api.ForeignPrefix + e.From.String()}
	if m := d.membership.members.Get(e.From); m != nil {
		who = m.view()
	}
	return d.sendText(ctx, who, e)
}

// sendText writes a text stream in its most compatible form (PROTOCOL.md 13.2). The
// trailer has no attributes, because they crash the Go SDK.
func (d *dataChannels) sendText(ctx context.Context, who participantView, e bridge.Said) error {
	if d.membership.handler.noTextStreams {
		return d.sendLegacyText(ctx, who, e)
	}
	id, size, attributes := cmp.Or(e.Attrs[attrStreamID], e.ID.String()), uint64(len(e.Text)), map[string]string{}
	if extra := e.Attrs[attrStreamAttrs]; extra != "" {
		_ = json.Unmarshal([]byte(extra), &attributes) // this package wrote the value
	}
	if !e.To.IsZero() {
		attributes[attrPrivate] = "true"
	}
	packets := []*livekit.DataPacket{{Value: &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{
		StreamId: id, Timestamp: e.At.UnixMilli(), Topic: chatTopic, MimeType: "text/plain", TotalLength: &size, Attributes: attributes,
		ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: &livekit.DataStream_TextHeader{ReplyToStreamId: e.Attrs[attrReplyTo]}},
	}}}}
	packets[0].DestinationIdentities = d.membership.puppetDestinations(e)
	for i, part := range splitChunks(e.Text) {
		packets = append(packets, &livekit.DataPacket{Value: &livekit.DataPacket_StreamChunk{
			StreamChunk: &livekit.DataStream_Chunk{StreamId: id, ChunkIndex: uint64(i), Content: []byte(part)},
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

// splitChunks splits a text at character boundaries into chunks that fit into a packet.
func splitChunks(text string) (all []string) {
	for len(text) > maxChunk {
		n := maxChunk
		for !utf8.RuneStart(text[n]) {
			n--
		}
		all, text = append(all, text[:n]), text[n:]
	}
	return append(all, text)
}
