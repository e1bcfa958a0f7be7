package livekit

import (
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

// reliable is the label of the data channel that carries chat.
const reliable = "_reliable"

// chatReader reads a connection's data channel in place of the SDK, whose stream handling lets a participant crash
// the process. If a text stream's header has no attributes, the SDK writes the trailer's attributes to a nil map.
// It also never frees unfinished streams (server-sdk-go 2.18.1, Room.OnStreamTrailer and OnStreamHeader). No SDK
// stream handler is registered, so the SDK ignores all streams.
//
// Only the goroutine that reads the channel uses a chatReader.
type chatReader struct {
	events *connEvents
	open   []*stream // oldest first
}

// stream is a partly received text stream.
type stream struct {
	id, from string
	text     []byte
	began    time.Time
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

// onDataChannel starts reading the reliable data channel and ignores the others.
func (ce *connEvents) onDataChannel(c *webrtc.DataChannel) {
	if c.Label() != reliable {
		readMessages(c, func(webrtc.DataChannelMessage) {}) // unread messages would block all channels
		return
	}
	r := &chatReader{events: ce}
	readMessages(c, func(m webrtc.DataChannelMessage) {
		if !m.IsString {
			r.handlePacket(m.Data, time.Now())
		}
	})
}

// handlePacket processes one data packet.
func (r *chatReader) handlePacket(data []byte, now time.Time) {
	var p livekit.DataPacket
	if proto.Unmarshal(data, &p) != nil || p.ParticipantIdentity == "" {
		return
	}
	from := p.ParticipantIdentity
	switch v := p.Value.(type) {
	case *livekit.DataPacket_ChatMessage:
		r.events.put(chat{key: v.ChatMessage.GetId(), from: from, text: v.ChatMessage.GetMessage()})
	case *livekit.DataPacket_User:
		if v.User.GetTopic() != oldChatTopic {
			return
		}
		if c, ok := decodeOldChat(v.User.GetPayload()); ok {
			c.from = from
			r.events.put(c)
		}
	case *livekit.DataPacket_StreamHeader:
		r.startStream(v.StreamHeader, from, now)
	case *livekit.DataPacket_StreamChunk:
		r.appendChunk(v.StreamChunk, from)
	case *livekit.DataPacket_StreamTrailer:
		if s := r.removeStream(v.StreamTrailer.GetStreamId(), from); s != nil {
			r.events.put(chat{key: s.id, from: from, text: string(s.text)})
		}
	}
}

// startStream records a new chat stream. At the limit it evicts the oldest stream if that has expired, and
// otherwise drops the new one.
func (r *chatReader) startStream(h *livekit.DataStream_Header, from string, now time.Time) {
	if h.GetTopic() != chatTopic || h.GetTextHeader() == nil || h.GetStreamId() == "" || len(h.GetStreamId()) > maxKey {
		return
	}
	r.removeStream(h.GetStreamId(), from)
	if len(r.open) >= maxStreams && now.Sub(r.open[0].began) > streamTime {
		r.open = slices.Delete(r.open, 0, 1)
		r.events.count.dropped.Add(1)
	}
	if len(r.open) >= maxStreams || h.GetTotalLength() > bridge.MaxText {
		r.events.count.dropped.Add(1)
		return
	}
	r.open = append(r.open, &stream{id: h.GetStreamId(), from: from, began: now})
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
