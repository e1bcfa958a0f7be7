package livekit

import (
	"cmp"
	"context"
	"slices"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/transcription"
	"dragoman/dialects/livekit/internal/api"
)

// transcriber converts an agent's transcriptions to captions.
type transcriber struct {
	membership *membership
	reader     transcription.Reader
	scheduled  bool // this connection has a timer for the reader's Flush
	warned     bool // a refusal by the chat has been logged
}

// handlePacket reports whether a packet belongs to an agent's transcription, and then sends it to the room.
func (t *transcriber) handlePacket(ctx context.Context, p *livekit.DataPacket, label string) (handled bool, err error) {
	ms := t.membership
	if ms.me.view().kind != livekit.ParticipantInfo_AGENT {
		return false, nil
	}
	ms.setSender(p)
	parts := t.reader.Read(p)
	if parts == nil {
		return false, nil
	}
	raw, err := proto.Marshal(p)
	if err != nil {
		return true, err
	}
	t.scheduleFlush()
	return true, t.sendParts(ctx, parts, raw, label == lossy)
}

func (t *transcriber) scheduleFlush() {
	if t.scheduled || !t.reader.HasPaused() {
		return
	}
	t.scheduled = true
	t.membership.handler.conn.After(transcription.Pause/4, func(ctx context.Context) error {
		parts := t.reader.Flush()
		t.restartFlush()
		return t.sendParts(ctx, parts, nil, false)
	})
}

// restartFlush replaces a timer that has fired, or has ended with its connection.
func (t *transcriber) restartFlush() {
	t.scheduled = false
	t.scheduleFlush()
}

// sendParts sends one caption for each part. The first one carries the packet, which may be nil.
func (t *transcriber) sendParts(ctx context.Context, parts []transcription.Part, packet []byte, isLossy bool) (err error) {
	ms := t.membership
	for _, part := range parts {
		c := ms.newCaption(part)
		c.Packet, c.Lossy, packet = packet, isLossy, nil
		if c.InChat && c.IsSentence() {
			t.reportChatRules(c)
		}
		if !isLossy {
			err = cmp.Or(err, ms.data.flow.Do(ctx, bridge.SendCaption{Caption: c, Paced: true}, ms.data.packetFailed))
		} else if ms.session.Do(ctx, bridge.SendCaption{Caption: c}) != nil {
			ms.handler.conn.Refused()
		}
	}
	return err
}

// newCaption resolves the identities of a part. A federation adds attrPublic to destinations that merely list the
// participants whom it has admitted.
func (ms *membership) newCaption(part transcription.Part) bridge.Caption {
	c := bridge.Caption{
		From: ms.self.ID, Speaker: ms.self.ID, Name: part.Speaker, Segment: part.Segment, Text: part.Text, Final: part.Final,
		InChat: ms.handler.server.cfg.Agents.TranscriptionChat,
	}
	if m := ms.byIdentity(part.Speaker); m != nil {
		c.Speaker, c.Name = m.view().id, cmp.Or(m.view().name, c.Name)
	} else if part.Speaker != "" {
		c.Speaker, _ = ms.resolveSubscriber(&livekit.TrackPermission{ParticipantIdentity: part.Speaker}) // zero if invalid
	}
	addressed := &livekit.DataPacket{DestinationIdentities: part.To}
	if to, all := ms.destinations(addressed); !all {
		c.To = append(to, ms.hiddenDestinations(addressed)...)
		c.Private = !ms.isFederation() || !slices.Contains(part.To, attrPublic)
	}
	return c
}

// reportChatRules notifies the agent if the chat will refuse a caption, and logs the first refusal of its session.
func (t *transcriber) reportChatRules(c bridge.Caption) {
	const what = "transcription not posted to the chat"
	to := []bridge.ParticipantID{{}}
	if c.Private {
		to = c.To
	}
	err := t.membership.checkChat(to)
	if err == nil {
		return
	}
	if !t.warned {
		t.warned = true
		t.membership.log().Warn(what, "err", err)
	}
	// A failed write also ends the connection's reader.
	_ = t.membership.handler.refuse(&livekit.RequestResponse{Reason: api.ReasonOf(err), Message: what + ": " + bridge.MessageOf(err)})
}

// onCaption sends the client the agent's original packet. A federation gets no imported caption, which may be its own.
func (ms *membership) onCaption(ctx context.Context, e bridge.Caption) error {
	switch {
	case len(e.Packet) == 0 || e.Server != "" && ms.isFederation():
	case e.Lossy:
		ms.data.sendLossy(e.Packet)
	default:
		ms.data.queue.Send(ctx, e.Packet)
	}
	return nil
}

// isOnBehalf reports whether an agent sends a packet in the name of another participant, as it does with the
// transcription of that participant's speech. The packet then keeps its sender.
func (m *member) isOnBehalf(p *livekit.DataPacket) bool {
	h, who := p.GetStreamHeader(), m.view()
	return h.GetTextHeader() != nil && h.GetTopic() == transcription.Topic && who.kind == livekit.ParticipantInfo_AGENT &&
		p.GetParticipantIdentity() != "" && p.GetParticipantIdentity() != who.identity
}
