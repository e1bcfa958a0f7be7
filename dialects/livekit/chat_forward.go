package livekit

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// topicChat carries the original packets of a new chat message. The room also delivers a translated copy as
// bridge.Said, and a client gets one of the two.
const topicChat = Name + "/chat"

// maxForwarded is the number of forwarded chat messages whose copy a receiver expects.
const maxForwarded = 4 * maxStreams

// legacyChat is the JSON form of a chat message (PROTOCOL.md 13.3).
type legacyChat struct {
	ID, Message  string
	IgnoreLegacy bool // the message is also sent as a text stream
}

// startsMessage reports whether a header starts a new chat message, as opposed to an edit or an attachment.
func startsMessage(h *livekit.DataStream_Header) bool {
	return h.GetTopic() == chatTopic && h.GetTextHeader() != nil && h.GetTextHeader().GetOperationType() == livekit.DataStream_CREATE
}

// chatKey returns the id of the new chat message that a packet starts.
func chatKey(p *livekit.DataPacket) (key string, ok bool) {
	if c := p.GetChatMessage(); c != nil {
		return c.GetId(), !c.GetDeleted() && c.EditTimestamp == nil
	}
	if u := p.GetUser(); u.GetTopic() == oldChatTopic {
		var old legacyChat
		ok = json.Unmarshal(u.GetPayload(), &old) == nil && !old.IgnoreLegacy
		if old.ID == "" { // early applications send none, and the room drops a repeated ID
			old.ID = fmt.Sprintf("%x", sha256.Sum256(u.GetPayload()))
		}
		return old.ID, ok
	}
	return p.GetStreamHeader().GetStreamId(), startsMessage(p.GetStreamHeader())
}

// checkChat applies the room's chat rules to packets that the room itself sees only as data.
func (ms *membership) checkChat(to []bridge.ParticipantID) error {
	needs := bridge.ChattingPrivately
	if len(to) == 1 && to[0].IsZero() {
		needs = bridge.Chatting
	}
	switch {
	case !ms.self.Can.Has(needs):
		return bridge.Errorf(bridge.Forbidden, "you are not allowed to do that").WithReason("refusal.forbidden")
	case !ms.allowsChat(to):
		return bridge.Errorf(bridge.NotSupported, "chat is switched off").WithReason("refusal.chatOff")
	}
	return nil
}

// allowsChat reports whether the room's switch allows a message to all of its destinations.
func (ms *membership) allowsChat(to []bridge.ParticipantID) bool {
	if !ms.room.NoChat || ms.self.Kind.Hidden() {
		return !ms.room.NoChat
	}
	return !slices.ContainsFunc(to, func(id bridge.ParticipantID) bool {
		role := bridge.NoRole
		if m := ms.members.Get(id); m != nil && m.view().can.Has(bridge.Managing) {
			role = bridge.Moderator
		}
		return !ms.room.AllowsChat(ms.self.Role, role)
	})
}

// handleChat reports whether a packet is chat. If the room's rules allow it, the packet is forwarded to LiveKit
// clients, and a new message is also translated for the other dialects.
func (d *dataChannels) handleChat(ctx context.Context, p *livekit.DataPacket, to []bridge.ParticipantID) (chat bool, err error) {
	if s := d.streamOf(p); s != nil {
		return true, d.continueStream(ctx, s, p)
	}
	if handled, err := d.handleServerChat(ctx, p, to); handled {
		return true, err
	}
	if p.GetChatMessage() == nil && p.GetUser().GetTopic() != oldChatTopic && p.GetStreamHeader().GetTopic() != chatTopic {
		return false, nil
	}
	key, isNew := chatKey(p)
	if why := d.membership.checkChat(to); why != nil {
		return true, d.refuseChat(ctx, p, isNew, why)
	}
	if !isNew {
		return false, nil // edits, attachments and duplicates have no translation
	}
	if len(key) > maxKey {
		return true, d.chatFailed(ctx, bridge.Errorf(bridge.BadRequest, "the message ID is longer than %d bytes", maxKey))
	}
	if err := d.forwardChat(ctx, p, to); err != nil {
		return true, err
	}
	if p.GetStreamHeader() != nil {
		return true, d.beginStream(ctx, p, to)
	}
	return true, d.sendToRoom(ctx, &chatStream{id: key, text: []byte(legacyText(p)), to: to})
}

// legacyText returns the text of a chat message that is not a stream, or "".
func legacyText(p *livekit.DataPacket) string {
	old := legacyChat{Message: p.GetChatMessage().GetMessage()}
	if u := p.GetUser(); u.GetTopic() == oldChatTopic {
		_ = json.Unmarshal(u.GetPayload(), &old) // an invalid message has no text
	}
	return old.Message
}

// needsCopyOnly reports whether other clients must not get the original packets of a stream, because it is a
// command, may be a vote, or has a federation's extension. They get the translated copy, if the room delivers it.
func (ms *membership) needsCopyOnly(h *livekit.DataStream_Header) bool {
	if !startsMessage(h) || len(h.GetStreamId()) > maxKey {
		return false
	}
	mayVote := !ms.self.Dependent && h.GetTotalLength() <= maxChunk && ms.session.ExpectsVotes()
	mayBeCommand := (mayVote || ms.startsCommand(h, h.GetInlineContent())) && len(h.GetTextHeader().GetAttachedStreamIds()) == 0
	return mayBeCommand || ms.hasExtension(h, attrPublic) || ms.hasExtension(h, attrNotice) || ms.hasExtension(h, attrTranscription)
}

// handleServerChat handles the packets that may be meant for the server. The room applies its chat rules to them.
func (d *dataChannels) handleServerChat(ctx context.Context, p *livekit.DataPacket, to []bridge.ParticipantID) (handled bool, err error) {
	switch ms := d.membership; {
	case ms.needsCopyOnly(p.GetStreamHeader()), ms.delaysHeader(p.GetStreamHeader()):
		return true, d.beginStream(ctx, p, to)
	case p.GetUser().GetTopic() == notifiedTopic && ms.isFederation():
		return true, ms.onPuppetNotified(ctx)
	case p.GetUser().GetTopic() == streamedTopic && ms.isFederation():
		return true, ms.onPuppetStreamed(ctx, p.GetUser().GetPayload())
	case ms.session.IsChatCommand(legacyText(p)):
		key, isNew := chatKey(p)
		if !isNew && p.GetUser() != nil { // the duplicate of a stream
			return true, nil
		}
		return true, d.sendToRoom(ctx, &chatStream{id: key, text: []byte(legacyText(p)), to: to})
	}
	return false, nil
}

// refuseChat reports a chat packet that the room's rules forbid, and discards the rest of its stream.
func (d *dataChannels) refuseChat(ctx context.Context, p *livekit.DataPacket, isNew bool, why error) error {
	h := p.GetStreamHeader()
	opensStream := h != nil && h.InlineContent == nil
	if opensStream && len(h.GetStreamId()) <= maxKey && len(d.streams) < maxStreams {
		d.removeStream(h.GetStreamId())
		d.streams = append(d.streams, &chatStream{id: h.GetStreamId(), refused: true, blocked: true})
	}
	if !isNew {
		return d.report("chat message not delivered", why)
	}
	return d.chatFailed(ctx, why)
}

// streamOf returns the unfinished chat stream that a chunk or a trailer belongs to, or nil.
func (d *dataChannels) streamOf(p *livekit.DataPacket) *chatStream {
	if p.GetStreamChunk() == nil && p.GetStreamTrailer() == nil {
		return nil
	}
	id := p.GetStreamChunk().GetStreamId() + p.GetStreamTrailer().GetStreamId()
	if i := slices.IndexFunc(d.streams, func(s *chatStream) bool { return s.id == id }); i >= 0 {
		return d.streams[i]
	}
	return nil
}

// continueStream handles a chunk or the trailer of a chat stream. The rules are checked again, because they may
// have changed since the header.
func (d *dataChannels) continueStream(ctx context.Context, s *chatStream, p *livekit.DataPacket) error {
	last := p.GetStreamTrailer() != nil
	if last {
		d.removeStream(s.id)
	}
	if s.header != nil && d.membership.startsCommand(s.header.GetStreamHeader(), p.GetStreamChunk().GetContent()) {
		s.header, s.copyOnly = nil, true
	}
	if err := d.releaseHeader(ctx, s); err != nil || s.blocked {
		return err
	}
	if why := d.membership.checkChat(s.to); why != nil && !s.copyOnly {
		to := s.to
		*s = chatStream{id: s.id, refused: true, blocked: true}
		end := &livekit.DataStream_Trailer{StreamId: s.id, Reason: "interrupted"}
		if err := d.forwardChat(ctx, &livekit.DataPacket{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: end}}, to); err != nil {
			return err
		}
		return d.chatFailed(ctx, why)
	}
	readers := s.to
	if s.copyOnly {
		readers = nil
	}
	if err := d.forwardChat(ctx, p, readers); err != nil || s.refused {
		return err
	}
	if last {
		return d.sendToRoom(ctx, s)
	}
	s.text = append(s.text, p.GetStreamChunk().GetContent()...)
	return d.checkSize(ctx, s)
}

// forwardChat sends the original packet to LiveKit clients. A failure is only logged, because the receivers then
// get the translated copy, whose failure is reported.
func (d *dataChannels) forwardChat(ctx context.Context, p *livekit.DataPacket, to []bridge.ParticipantID) error {
	d.membership.setSender(p)
	raw, err := proto.Marshal(p)
	if err != nil {
		return err
	}
	failed := func(err error) error {
		d.log().Debug("chat packet not forwarded", "err", err)
		return nil
	}
	for _, id := range to {
		if err := d.flow.Do(ctx, bridge.Send{To: id, Topic: topicChat, Data: raw, Paced: true}, failed); err != nil {
			return err
		}
	}
	return nil
}

// needsCopy reports whether a recipient depends on the translated copy of a message.
func (ms *membership) needsCopy(to []bridge.ParticipantID) bool {
	all := slices.Contains(to, bridge.ParticipantID{})
	for id, m := range ms.members.All() {
		addressed := all || slices.Contains(to, id)
		if m != ms.me && m.view().client == "" && addressed {
			return true
		}
	}
	return len(to) == 0
}

// onChatPacket delivers another client's chat packet, unless this client has to get the translated copy: it does
// not support the packet's form, or it is a federated server.
func (d *dataChannels) onChatPacket(ctx context.Context, e bridge.Data) {
	p := &livekit.DataPacket{}
	if d.membership.isFederation() || proto.Unmarshal(e.Data, p) != nil {
		return
	}
	if key, isNew := chatKey(p); isNew {
		if h := p.GetStreamHeader(); h != nil && d.membership.handler.noTextStreams || !d.membership.me.view().canRead(h) {
			return
		}
		d.noteForwarded(api.MessageID(e.From, key, e.To))
	} else if !slices.Contains(d.forwarded, api.MessageID(e.From, p.GetStreamChunk().GetStreamId()+p.GetStreamTrailer().GetStreamId(), e.To)) {
		return // the client did not get the header
	}
	d.queue.Send(ctx, e.Data)
}

// noteForwarded records that the client has received one form of a message.
func (d *dataChannels) noteForwarded(id bridge.MessageID) {
	if len(d.forwarded) >= maxForwarded {
		d.forwarded = d.forwarded[1:]
	}
	d.forwarded = append(d.forwarded, id)
}

// takeForwarded reports whether the client has received the original of a message, and deletes that record.
func (d *dataChannels) takeForwarded(id bridge.MessageID) bool {
	i := slices.Index(d.forwarded, id)
	if i >= 0 {
		d.forwarded = slices.Delete(d.forwarded, i, i+1)
	}
	return i >= 0
}
