package livekit

import (
	"context"
	"sync/atomic"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
)

// maxQueuedChat limits the unread chat messages of a connection.
const maxQueuedChat = 256

// connEvents passes notifications from the SDK's callbacks to a connection's goroutine. The callbacks must not
// block, so a message that does not fit in the queue is counted and dropped. State changes are only signaled; the
// reader then queries the SDK.
type connEvents struct {
	changed chan struct{} // the LiveKit room has changed; capacity 1
	chats   chan chat     // capacity maxQueuedChat
	lost    atomic.Int64  // when the connection was lost, in Unix nanoseconds; 0 while connected
	back    atomic.Bool   // the SDK has reconnected
	over    chan struct{} // the connection has ended; capacity 1
	count   *counts

	accepts  func(chat) bool  // selects the messages to queue; nil: all
	onPacket func(dataPacket) // receives the packets that are not chat, and may block their channel; may be nil

	onCaption func(dataPacket) // replaces onPacket for transcriptions; may be nil
}

func newConnEvents(count *counts) *connEvents {
	return &connEvents{
		changed: make(chan struct{}, 1), chats: make(chan chat, maxQueuedChat), over: make(chan struct{}, 1), count: count,
	}
}

// callbacks returns the SDK callbacks for a connection.
func (ce *connEvents) callbacks() *lksdk.RoomCallback {
	changed := func() { signal(ce.changed) }
	cb := lksdk.NewRoomCallback()
	cb.OnParticipantConnected = func(*lksdk.RemoteParticipant) { changed() }
	cb.OnParticipantDisconnected = func(*lksdk.RemoteParticipant) { changed() }
	cb.OnTrackPublished = func(*lksdk.RemoteTrackPublication, *lksdk.RemoteParticipant) { changed() }
	cb.OnTrackUnpublished = func(*lksdk.RemoteTrackPublication, *lksdk.RemoteParticipant) { changed() }
	cb.OnTrackMuted = func(lksdk.TrackPublication, lksdk.Participant) { changed() }
	cb.OnTrackUnmuted = func(lksdk.TrackPublication, lksdk.Participant) { changed() }
	cb.OnAttributesChanged = func(map[string]string, lksdk.Participant) { changed() }
	cb.OnMetadataChanged = func(string, lksdk.Participant) { changed() }
	cb.OnRoomMetadataChanged = func(string) { changed() }
	cb.OnRecordingStatusChanged = func(bool) { changed() }
	cb.OnReconnecting = func() {
		ce.lost.CompareAndSwap(0, time.Now().UnixNano())
		changed()
	}
	cb.OnReconnected = func() {
		ce.count.reconnects.Add(1)
		ce.lost.Store(0)
		ce.back.Store(true)
		changed()
	}
	cb.OnDisconnected = func() {
		ce.lost.CompareAndSwap(0, time.Now().UnixNano())
		signal(ce.over)
	}
	return cb
}

// put queues a received chat message.
func (ce *connEvents) put(c chat) {
	lacksSender := c.from == "" && !c.notice
	invalid := lacksSender || c.text == "" || len(c.text) > bridge.MaxText
	if invalid || ce.accepts != nil && !ce.accepts(c) {
		return
	}
	select {
	case ce.chats <- c:
	default:
		ce.count.dropped.Add(1)
	}
}

// lostAt returns when the connection was lost, or false if it is connected.
func (ce *connEvents) lostAt() (time.Time, bool) {
	ns := ce.lost.Load()
	return time.Unix(0, ns), ns != 0
}

// connection is the result of an attempt to join a LiveKit room.
type connection struct {
	room *lksdk.Room
	feed *connEvents
	err  error
}

// connect joins a LiveKit room. It blocks until the attempt ends. If hears is true, the connection receives chat.
func (s *server) connect(ctx context.Context, who identity, ce *connEvents, hears bool, edit func(*lksdk.RoomCallback)) connection {
	cb := ce.callbacks()
	if edit != nil {
		edit(cb)
	}
	listen := ce.chatOption
	if !hears {
		listen = nil
	}
	room, err := s.dial(ctx, who, cb, listen)
	return connection{room: room, feed: ce, err: err}
}

// isDragoman reports whether a connection's server is Dragoman's LiveKit dialect. LiveKit's server names its node.
func isDragoman(conn *lksdk.Room) bool { return conn.ServerInfo().GetNodeId() == "" }
