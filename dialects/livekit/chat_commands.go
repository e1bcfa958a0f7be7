package livekit

import (
	"context"
	"strings"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"

	"dragoman/dialects/livekit/internal/api"
)

// This file keeps chat commands from the other LiveKit clients, which normally get a message's original packets.

// delaysHeader reports whether a header waits for the first chunk, which shows whether the message is a command.
func (ms *membership) delaysHeader(h *livekit.DataStream_Header) bool {
	if !startsMessage(h) || h.InlineContent != nil || len(h.GetStreamId()) > maxKey {
		return false
	}
	isShortText := h.GetTotalLength() <= maxChunk && len(h.GetTextHeader().GetAttachedStreamIds()) == 0
	isAgentsReply := ms.self.Dependent && h.TotalLength == nil
	return isShortText && !isAgentsReply
}

// startsCommand reports whether a stream with this first content is a command, or may become one.
func (ms *membership) startsCommand(h *livekit.DataStream_Header, content []byte) bool {
	first := chatStream{text: content, deflated: h.GetCompression() == livekit.DataStream_DEFLATE_RAW}
	text, err := first.decode()
	if err != nil {
		return false
	}
	if h.InlineContent != nil || uint64(len(text)) == h.GetTotalLength() {
		return ms.session.IsChatCommand(text)
	}
	return strings.HasPrefix(strings.TrimSpace(text), "/")
}

// releaseHeader forwards a delayed header, or blocks its stream if the room's rules forbid the message.
func (d *dataChannels) releaseHeader(ctx context.Context, s *chatStream) error {
	header := s.header
	if header == nil {
		return nil
	}
	s.header, s.headerSize = nil, 0
	if why := d.membership.checkChat(s.to); why != nil {
		*s = chatStream{id: s.id, refused: true, blocked: true}
		return d.chatFailed(ctx, why)
	}
	return d.forwardChat(ctx, header, s.to)
}

// convertCommand returns the room's command for a chat command. It runs once, whatever its destinations are: they may
// be several, or the sender of notices, which is in no room.
func (ms *membership) convertCommand(s *chatStream, say bridge.Say) bridge.Command {
	isPassedOn := say.Text == bridge.ChatConsentYes && ms.room.IsRecorded() || say.Text == bridge.ChatConsentNo && ms.room.Recording
	if isPassedOn && ms.isFederation() { // the puppet's own server has confirmed the answer
		answer, _ := ms.session.ChatConsent(say.Text)
		return bridge.SetConsent{Consent: answer, Scope: bridge.ForRecordings}
	}
	if isPublic := s.public || len(s.to) == 1 && s.to[0].IsZero(); !isPublic {
		say.To = ms.self.ID
	}
	say.ID = api.MessageID(ms.self.ID, s.id, say.To)
	return say
}
