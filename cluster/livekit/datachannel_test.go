package livekit

import (
	"bytes"
	"compress/flate"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

// chatFixture feeds packets to a chatReader and collects its messages.
type chatFixture struct {
	*chatReader
	t   *testing.T
	now time.Time
}

func newChatFixture(t *testing.T) *chatFixture {
	return &chatFixture{chatReader: &chatReader{events: newConnEvents(new(counts))}, t: t, now: time.Now()}
}

func (l *chatFixture) takes(from string, p *livekit.DataPacket) {
	l.t.Helper()
	p.ParticipantIdentity = from
	data, err := proto.Marshal(p)
	if err != nil {
		l.t.Fatal(err)
	}
	l.handlePacket(data, l.now)
}

func (l *chatFixture) begins(from, id string, change func(*livekit.DataStream_Header)) {
	h := &livekit.DataStream_Header{
		StreamId: id, Topic: chatTopic, ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: &livekit.DataStream_TextHeader{}},
	}
	if change != nil {
		change(h)
	}
	l.takes(from, &livekit.DataPacket{Value: &livekit.DataPacket_StreamHeader{StreamHeader: h}})
}

func (l *chatFixture) says(from, id, text string) {
	l.takes(from, &livekit.DataPacket{Value: &livekit.DataPacket_StreamChunk{StreamChunk: &livekit.DataStream_Chunk{StreamId: id, Content: []byte(text)}}})
}

func (l *chatFixture) ends(from, id string, attributes map[string]string) {
	l.takes(from, &livekit.DataPacket{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: id, Attributes: attributes}}})
}

// received returns the messages received since the last call.
func (l *chatFixture) received() (all []string) {
	for {
		select {
		case c := <-l.events.chats:
			all = append(all, fmt.Sprintf("%s %s: %.20s", c.from, c.key, c.text))
		default:
			return all
		}
	}
}

func (l *chatFixture) expect(what string, dropped uint64, want ...string) {
	l.t.Helper()
	if got := l.received(); !slices.Equal(got, want) {
		l.t.Errorf("%s: received %q, want %q", what, got, want)
	}
	if got := l.events.count.dropped.Swap(0); got != dropped {
		l.t.Errorf("%s: %d were dropped, want %d", what, got, dropped)
	}
}

func TestChatReader(t *testing.T) {
	l := newChatFixture(t)
	l.begins("ann", "1", nil)
	l.begins("ben", "2", nil)
	l.says("ann", "1", "hel")
	l.says("ben", "2", "good day")
	l.says("ben", "1", "[of another]")
	l.ends("ben", "1", nil)
	l.ends("ben", "2", map[string]string{"what the beginning": "did not have"})
	l.says("ann", "1", "lo")
	l.ends("ann", "1", nil)
	l.expect("two at once", 0, "ben 2: good day", "ann 1: hello")

	l.begins("ann", "1", nil)
	l.says("ann", "1", "lost")
	l.begins("ann", "1", nil)
	l.says("ann", "1", "anew")
	l.ends("ann", "1", nil)
	l.ends("ann", "1", nil)
	l.says("ann", "1", "late")
	l.expect("begun twice", 0, "ann 1: anew")

	size := uint64(bridge.MaxText + 1)
	l.begins("ann", "1", func(h *livekit.DataStream_Header) { h.TotalLength = &size })
	l.ends("ann", "1", nil)
	l.expect("declared length too large", 1)
	l.begins("ann", "1", nil)
	for range bridge.MaxText/1000 + 1 {
		l.says("ann", "1", strings.Repeat("x", 1000))
	}
	l.ends("ann", "1", nil)
	l.expect("too long", 1)

	l.begins("ann", "1", func(h *livekit.DataStream_Header) { h.Topic = "lk.transcription" })
	l.begins("ann", "2", func(h *livekit.DataStream_Header) { h.ContentHeader = nil })
	l.begins("ann", strings.Repeat("3", maxKey+1), nil)
	l.begins("", "4", nil)
	if len(l.open) > 0 {
		t.Errorf("%d streams are open, want none", len(l.open))
	}

	l.takes("ann", &livekit.DataPacket{Value: &livekit.DataPacket_ChatMessage{ChatMessage: &livekit.ChatMessage{Id: "5", Message: "old"}}})
	l.takes("ann", &livekit.DataPacket{Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Topic: new(oldChatTopic), Payload: []byte(`{"id":"6","message":"older"}`)}}})
	l.takes("ann", &livekit.DataPacket{Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Topic: new("other"), Payload: []byte(`{"id":"7","message":"none"}`)}}})
	l.takes("ann", &livekit.DataPacket{Value: &livekit.DataPacket_ChatMessage{}})
	l.takes("ann", &livekit.DataPacket{})
	l.expect("other ways", 0, "ann 5: old", "ann 6: older")
}

// Unfinished streams cannot block other streams.
func TestUnfinishedStreamsAreEvicted(t *testing.T) {
	l := newChatFixture(t)
	for i := range maxStreams {
		l.begins("ann", fmt.Sprint(i), nil)
	}
	l.begins("ben", "1", nil)
	l.says("ben", "1", "a place")
	l.ends("ben", "1", nil)
	l.expect("the busiest sender loses a stream", 1, "ben 1: a place")
	l.begins("ann", "again", nil)
	l.now = l.now.Add(2 * streamTime)
	l.begins("ben", "2", nil)
	l.says("ben", "2", "hello")
	l.ends("ben", "2", nil)
	l.expect("the oldest stream is evicted", 1, "ben 2: hello")
}

func FuzzChatReader(f *testing.F) {
	begin := &livekit.DataPacket{ParticipantIdentity: "ann", Value: &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{
		StreamId: "1", Topic: chatTopic, ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: &livekit.DataStream_TextHeader{}},
	}}}
	more := &livekit.DataPacket{ParticipantIdentity: "ann", Value: &livekit.DataPacket_StreamChunk{StreamChunk: &livekit.DataStream_Chunk{StreamId: "1", Content: []byte("hello")}}}
	end := &livekit.DataPacket{ParticipantIdentity: "ann", Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: "1", Attributes: map[string]string{"a": "b"}}}}
	var all [3][]byte
	for i, p := range []*livekit.DataPacket{begin, more, end} {
		all[i], _ = proto.Marshal(p)
	}
	f.Add(all[0], all[1], all[2])
	f.Add([]byte{}, []byte{0xff}, all[1])
	f.Fuzz(func(t *testing.T, a, b, c []byte) {
		l := newChatFixture(t)
		for range 3 {
			for _, data := range [][]byte{a, b, c} {
				l.handlePacket(data, l.now)
				if len(l.open) > 3 {
					t.Fatalf("%d streams are open", len(l.open))
				}
			}
		}
	})
}

// livekit-client inlines and compresses its messages until the server has announced the first puppet.
func TestInlineAndCompressedChat(t *testing.T) {
	deflate := func(text string) []byte {
		var b bytes.Buffer
		w, _ := flate.NewWriter(&b, flate.BestSpeed)
		w.Write([]byte(text))
		w.Close()
		return b.Bytes()
	}
	l := newChatFixture(t)
	l.begins("lucy", "1", func(h *livekit.DataStream_Header) { h.InlineContent = []byte("inline") })
	for _, content := range [][]byte{deflate("both"), deflate(strings.Repeat("x", bridge.MaxText+1)), {0xff}, nil} {
		l.begins("lucy", "2", func(h *livekit.DataStream_Header) {
			h.InlineContent, h.Compression = content, livekit.DataStream_DEFLATE_RAW
		})
	}
	l.says("lucy", "2", string(deflate("compressed")))
	l.takes("lucy", &livekit.DataPacket{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: "2"}}})
	var got []string
	for len(l.events.chats) > 0 {
		got = append(got, (<-l.events.chats).text)
	}
	if dropped := l.events.count.dropped.Load(); !slices.Equal(got, []string{"inline", "both", "compressed"}) || dropped != 2 {
		t.Errorf("got %.20q, and %d dropped", got, dropped)
	}
}
