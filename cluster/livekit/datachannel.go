package livekit

import (
	"bytes"
	"compress/flate"
	"io"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/interceptor"
	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

// Limits on the incoming text streams of a connection.
const (
	maxStreams = 64               // unfinished text streams
	streamTime = 30 * time.Second // age after which an unfinished stream may be evicted
)

// The labels of the data channels.
const (
	reliable = "_reliable"
	lossy    = "_lossy"
)

// chatReader reads a connection's data channel in place of the SDK, whose stream handling lets a participant crash
// the process. If a text stream's header has no attributes, the SDK writes the trailer's attributes to a nil map.
// It also never frees unfinished streams (server-sdk-go 2.18.1, Room.OnStreamTrailer and OnStreamHeader). No SDK
// stream handler is registered, so the SDK ignores all streams.
//
// Only the goroutine that reads the channel uses a chatReader.
type chatReader struct {
	events *connEvents
	lossy  bool
	open   []*stream // oldest first

	captions []string // the IDs of the unfinished transcription streams, oldest first
}

// stream is a partly received text stream.
type stream struct {
	id, from string
	text     []byte
	deflated bool
	began    time.Time
	message  chat // without its text
}

// connectHook is called whenever the SDK creates a peer connection, including on reconnects. It poses as an
// interceptor factory, because the SDK offers no other hook at that point.
type connectHook func()

// NewInterceptor implements interceptor.Factory.
func (f connectHook) NewInterceptor(string) (interceptor.Interceptor, error) {
	f()
	return &interceptor.NoOp{}, nil
}

// chatOption returns a join option that installs a chatReader on each of the room's current and future
// connections.
//
// The SDK holds a lock while it creates a connection and sets its handlers, and GetSubscriberPeerConnection takes
// that lock. This handler therefore replaces the SDK's. It is set before any channel opens, because that requires
// negotiation to complete. The goroutine waits only for that lock.
func (ce *connEvents) chatOption(room *lksdk.Room) lksdk.ConnectOption {
	return lksdk.WithInterceptors([]interceptor.Factory{connectHook(func() {
		go func() {
			if pc := room.LocalParticipant.GetSubscriberPeerConnection(); pc != nil {
				pc.OnDataChannel(ce.onDataChannel)
			}
		}()
	})})
}

// onDataChannel starts reading a data channel.
func (ce *connEvents) onDataChannel(c *webrtc.DataChannel) {
	readsLossy := ce.onPacket != nil || ce.onCaption != nil
	if c.Label() != reliable && (c.Label() != lossy || !readsLossy) {
		readMessages(c, func(webrtc.DataChannelMessage) {}) // unread messages would block all channels
		return
	}
	r := &chatReader{events: ce, lossy: c.Label() == lossy}
	readMessages(c, func(m webrtc.DataChannelMessage) {
		if !m.IsString {
			r.handlePacket(m.Data, time.Now())
		}
	})
}

// handlePacket processes one data packet.
func (r *chatReader) handlePacket(data []byte, now time.Time) {
	p := &livekit.DataPacket{}
	switch {
	case proto.Unmarshal(data, p) != nil || r.handleChat(p, now):
	case r.events.onCaption != nil && r.trackCaption(p):
		r.events.onCaption(dataPacket{DataPacket: p, lossy: r.lossy})
	case r.events.onPacket != nil && p.ParticipantIdentity != "" && crosses(p):
		r.events.onPacket(dataPacket{DataPacket: p, lossy: r.lossy})
	}
}

// handleChat processes a packet of a chat message. It reports false for other packets.
func (r *chatReader) handleChat(p *livekit.DataPacket, now time.Time) bool {
	c := chat{from: p.ParticipantIdentity, to: p.DestinationIdentities}
	c.private = len(p.GetUser().GetDestinationSids())+len(p.GetUser().GetDestinationIdentities()) > 0 //nolint:staticcheck // old clients set these fields
	switch {
	case p.GetChatMessage() != nil:
		c.key, c.text = p.GetChatMessage().GetId(), p.GetChatMessage().GetMessage()
		r.events.put(c)
	case p.GetUser().GetTopic() == oldChatTopic:
		old, _ := decodeOldChat(p.GetUser().GetPayload()) // an invalid message has no text, so put ignores it
		c.key, c.text = old.key, old.text
		r.events.put(c)
	case p.GetStreamHeader().GetTopic() == chatTopic:
		r.startStream(p.GetStreamHeader(), c, now)
	case r.index(p.GetStreamChunk().GetStreamId(), c.from) >= 0:
		r.appendChunk(p.GetStreamChunk(), c.from)
	default:
		s := r.removeStream(p.GetStreamTrailer().GetStreamId(), c.from)
		if s == nil {
			return false
		}
		r.finishStream(s)
	}
	return true
}

// finishStream queues the message of a complete stream.
func (r *chatReader) finishStream(s *stream) {
	var err error
	if s.deflated {
		s.text, err = io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(s.text)), bridge.MaxText+1))
	}
	if err != nil || len(s.text) > bridge.MaxText {
		r.events.count.dropped.Add(1)
		return
	}
	s.message.text = string(s.text)
	r.events.put(s.message)
}

// startStream records a new chat stream. At the limit it evicts the oldest stream if that has expired, and otherwise
// one of the sender that has the most. A fixed share per sender would truncate bursts, whose headers arrive first.
func (r *chatReader) startStream(h *livekit.DataStream_Header, c chat, now time.Time) {
	from, attrs := c.from, h.GetAttributes()
	c.key, c.private, c.notice = h.GetStreamId(), attrs[streamPrivate] != "", from == "" && attrs[streamNotice] != ""
	c.guarded = attrs[streamGuarded]+attrs[streamPublic] != ""
	c.noticeValue = signedValue{attrs[streamNoticeValue], attrs[streamNoticeSignature]}
	lacksSender := from == "" && !c.notice
	validID := h.GetStreamId() != "" && len(h.GetStreamId()) <= maxKey
	if lacksSender || h.GetTextHeader() == nil || !validID {
		return
	}
	r.removeStream(h.GetStreamId(), from)
	// A Dragoman forwards a hidden client's edits without a sender.
	if h.GetTotalLength() > bridge.MaxText || c.notice && h.GetTextHeader().GetOperationType() != livekit.DataStream_CREATE {
		r.events.count.dropped.Add(1)
		return
	}
	s := &stream{id: h.GetStreamId(), from: from, began: now, message: c, deflated: h.GetCompression() == livekit.DataStream_DEFLATE_RAW}
	if s.text = h.GetInlineContent(); s.text != nil { // clients use this form, and compression, until they know of a puppet
		r.finishStream(s)
		return
	}
	if r.open = append(r.open, s); len(r.open) <= maxStreams {
		return
	}
	i := 0
	if now.Sub(r.open[0].began) <= streamTime {
		i = indexOfBusiestSender(r.open, func(s *stream) string { return s.from })
	}
	r.open = slices.Delete(r.open, i, i+1)
	r.events.count.dropped.Add(1)
}

// indexOfBusiestSender returns the index of the last item of the sender that has the most items.
func indexOfBusiestSender[T any](items []T, senderOf func(T) string) (index int) {
	bySender, most := map[string]int{}, 0
	for i, item := range items {
		sender := senderOf(item)
		if bySender[sender]++; bySender[sender] >= most {
			index, most = i, bySender[sender]
		}
	}
	return index
}

// appendChunk appends to a stream, or drops the stream if it would become too long.
func (r *chatReader) appendChunk(c *livekit.DataStream_Chunk, from string) {
	i := r.index(c.GetStreamId(), from)
	if i < 0 {
		return
	}
	s := r.open[i]
	if len(s.text)+len(c.GetContent()) > bridge.MaxText {
		r.removeStream(s.id, from)
		r.events.count.dropped.Add(1)
		return
	}
	s.text = append(s.text, c.GetContent()...)
}

func (r *chatReader) index(id, from string) int {
	return slices.IndexFunc(r.open, func(s *stream) bool { return s.id == id && s.from == from })
}

// removeStream removes and returns an open stream, or nil if there is none.
func (r *chatReader) removeStream(id, from string) *stream {
	i := r.index(id, from)
	if i < 0 {
		return nil
	}
	s := r.open[i]
	r.open = slices.Delete(r.open, i, i+1)
	return s
}
