package livekit

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects/livekit/internal/api"
)

const (
	transcriptionTopic = "lk.transcription"
	attrFinal          = "lk.transcription_final"
	attrSegment        = "lk.segment_id"

	// attrTranscription marks a chat message that LiveKit clients do not get, because they get the original.
	attrTranscription = recording.AttrTranscription

	maxSegments    = 32       // unfinished segments of an agent, and finished ones that are stored to detect repeats
	maxSegmentText = 16 << 10 // bytes; the rest is cut off
	// segmentPause is how long an agent's own interim text waits for a successor. An agent that streams its speech
	// never marks the stream as final.
	segmentPause = time.Second
)

// segment is one transcribed utterance.
type segment struct {
	stream, id, speaker, text string // stream is empty for a Transcription packet
	final                     bool
	paired                    bool // it has arrived both as a stream and as a packet
	to                        []bridge.ParticipantID
	cancel                    func() // cancels the segmentPause; nil if the stream is still open
}

// transcriber passes an agent's final transcriptions to recordings and, with AgentConfig.TranscriptionChat, to the chat.
type transcriber struct {
	membership   *membership
	open, posted []*segment
	warned       bool // a failure has been logged
}

// observe observes a packet of the client. The packet is forwarded regardless.
func (t *transcriber) observe(ctx context.Context, p *livekit.DataPacket, to []bridge.ParticipantID) {
	ms := t.membership
	if !ms.handler.server.cfg.Agents.TranscriptionChat && !ms.room.Recording || ms.me.view().kind != livekit.ParticipantInfo_AGENT {
		return
	}
	switch v := p.GetValue().(type) {
	case *livekit.DataPacket_Transcription:
		for _, s := range v.Transcription.GetSegments() {
			if s.GetFinal() {
				t.postSegment(ctx, &segment{id: s.GetId(), speaker: v.Transcription.GetTranscribedParticipantIdentity(), text: s.GetText(), to: to})
			}
		}
	case *livekit.DataPacket_StreamHeader:
		if v.StreamHeader.GetTopic() == transcriptionTopic {
			t.openSegment(ctx, v.StreamHeader, p.GetParticipantIdentity(), to)
		}
	case *livekit.DataPacket_StreamChunk:
		if s := t.find(v.StreamChunk.GetStreamId()); s != nil && len(s.text) < maxSegmentText {
			s.text += string(v.StreamChunk.GetContent())
		}
	case *livekit.DataPacket_StreamTrailer:
		if s := t.find(v.StreamTrailer.GetStreamId()); s != nil {
			s.final = s.final || v.StreamTrailer.GetAttributes()[attrFinal] == "true"
			t.closeSegment(ctx, s)
		}
	}
}

func (t *transcriber) find(stream string) *segment {
	if i := slices.IndexFunc(t.open, func(s *segment) bool { return s.stream == stream && s.cancel == nil }); i >= 0 {
		return t.open[i]
	}
	return nil
}

func (t *transcriber) remove(match func(*segment) bool) {
	t.open = slices.DeleteFunc(t.open, func(s *segment) bool {
		found := match(s)
		if found && s.cancel != nil {
			s.cancel()
		}
		return found
	})
}

func (t *transcriber) openSegment(ctx context.Context, h *livekit.DataStream_Header, speaker string, to []bridge.ParticipantID) {
	s := &segment{stream: h.GetStreamId(), id: h.GetAttributes()[attrSegment], speaker: speaker, final: h.GetAttributes()[attrFinal] != "false", to: to}
	if len(t.open) >= maxSegments {
		oldest := t.open[0]
		t.remove(func(o *segment) bool { return o == oldest })
	}
	t.remove(func(o *segment) bool { return s.id != "" && o.id == s.id })
	t.open = append(t.open, s)
	if h.InlineContent != nil {
		s.text, _ = (&chatStream{text: h.GetInlineContent(), deflated: h.GetCompression() == livekit.DataStream_DEFLATE_RAW}).decode() // invalid text is not posted
		t.closeSegment(ctx, s)
	}
}

func (t *transcriber) closeSegment(ctx context.Context, s *segment) {
	is := func(o *segment) bool { return o == s }
	post := func(ctx context.Context) error {
		t.remove(is)
		t.postSegment(ctx, s)
		return nil
	}
	switch {
	case s.final:
		_ = post(ctx) // never fails
	case s.speaker == "" || s.speaker == t.membership.me.view().identity:
		s.cancel = t.membership.handler.conn.After(segmentPause, post)
	default:
		t.remove(is)
	}
}

// isRepeat reports whether a segment was already posted. Agents send each text both as a stream and as a packet,
// with different ids.
func (t *transcriber) isRepeat(s *segment) bool {
	for _, o := range t.posted {
		if o.text == s.text && o.speaker == s.speaker && (s.id != "" && o.id == s.id || !o.paired && (o.stream == "") != (s.stream == "")) {
			o.paired = o.paired || (o.stream == "") != (s.stream == "")
			return true
		}
	}
	t.posted = append(t.posted[max(0, len(t.posted)+1-maxSegments):], s)
	return false
}

// postSegment sends a segment to the room's recordings and chat. In the chat, the speaker's name precedes the speech of
// other participants.
func (t *transcriber) postSegment(ctx context.Context, s *segment) {
	ms := t.membership
	s.text = strings.TrimSpace(strings.ToValidUTF8(s.text[:min(len(s.text), maxSegmentText)], ""))
	if s.speaker == ms.me.view().identity {
		s.speaker = ""
	}
	if s.text == "" || t.isRepeat(s) {
		return
	}
	t.sendCaption(ctx, s)
	if !ms.handler.server.cfg.Agents.TranscriptionChat {
		return
	}
	text := s.text
	if m := ms.byIdentity(s.speaker); m != nil && m.view().name != "" {
		text = m.view().name + ": " + text
	} else if s.speaker != "" {
		text = api.Truncate(s.speaker[:min(len(s.speaker), api.MaxIdentity)], api.MaxIdentity) + ": " + text
	}
	for _, to := range s.to {
		say := bridge.Say{ID: bridge.NewMessageID(), To: to, Text: text, Attrs: map[string]string{attrTranscription: "true"}}
		if err := ms.session.Do(ctx, say); err != nil {
			t.reportFailure(err)
		}
	}
}

// sendCaption passes a segment to the room's recorders, unless it is addressed to certain participants.
func (t *transcriber) sendCaption(ctx context.Context, s *segment) {
	ms := t.membership
	speaker := ms.me
	if s.speaker != "" {
		speaker = ms.byIdentity(s.speaker)
	}
	if !ms.room.Recording || speaker == nil || !slices.Contains(s.to, bridge.ParticipantID{}) {
		return
	}
	if data, err := json.Marshal(recording.Caption{ID: bridge.NewUUID(), Speaker: speaker.view().id, Text: s.text}); err == nil {
		_ = ms.session.Do(ctx, bridge.Send{Topic: recording.TopicCaption, Data: data}) // the packet fails for the same reason, which is reported
	}
}

// reportFailure reports a refused chat message to the agent, and logs the first of its session.
func (t *transcriber) reportFailure(err error) {
	const what = "transcription not posted to the chat"
	if !t.warned {
		t.warned = true
		t.membership.log().Warn(what, "err", err)
	}
	// A failed write also ends the connection's reader.
	_ = t.membership.handler.refuse(&livekit.RequestResponse{Reason: api.ReasonOf(err), Message: what + ": " + bridge.MessageOf(err)})
}

// isOnBehalf reports whether an agent sends a packet in the name of another participant, as it does with the
// transcription of that participant's speech. The packet then keeps its sender.
func (m *member) isOnBehalf(p *livekit.DataPacket) bool {
	h, who := p.GetStreamHeader(), m.view()
	return h.GetTextHeader() != nil && h.GetTopic() == transcriptionTopic && who.kind == livekit.ParticipantInfo_AGENT &&
		p.GetParticipantIdentity() != "" && p.GetParticipantIdentity() != who.identity
}
