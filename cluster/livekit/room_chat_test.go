//go:build !race || long

package livekit_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	protocol "github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
)

// Public chat passes in both directions exactly once, in every format that LiveKit clients use, including messages
// longer than a packet.
func TestChat(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	s := newSite(t, "here", settings(server, "there"))
	ctx := within(t)
	lucy := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	ann, ben := s.join("meeting", "Ann"), s.join("meeting", "Ben")
	for _, name := range []string{"Ann", "Ben"} {
		_, err := lucy.WaitNamed(ctx, name)
		must(t, err)
	}
	ann.sees("Ben", "Lucy")
	long := strings.Repeat("grüße ", 8000)
	for _, text := range []string{"hello", long} {
		ann.do(bridge.Say{ID: bridge.NewMessageID(), Text: text})
		must(t, lucy.WaitTold(ctx, livekittest.Told{What: livekittest.Said, Name: "Ann", Text: text}))
	}
	lucy.Say("as a stream")
	must(t, livekittest.Send(lucy, lksdk.ChatMessage(time.Now(), "as a message")))
	must(t, livekittest.Send(lucy, &lksdk.UserDataPacket{Topic: "lk-chat-topic", Payload: []byte(`{"id":"7","timestamp":1,"message":"as data"}`)}))
	must(t, livekittest.Send(lucy, &lksdk.UserDataPacket{Topic: "lk-chat-topic", Payload: []byte(`{"id":"8","timestamp":1,"message":"twice","ignoreLegacy":true}`)}))
	must(t, livekittest.Send(lucy, &lksdk.UserDataPacket{Topic: "other", Payload: []byte(`{"id":"9","message":"no chat"}`)}))
	lucy.Say("the last")
	for _, text := range []string{"as a stream", "as a message", "as data", "the last"} {
		ben.wait(text, func() bool {
			return times(ben, func(e bridge.Said) bool { return e.Name == "Lucy" && e.Text == text && e.To.IsZero() }) == 1
		})
	}
	if n := lucy.Times(livekittest.Told{What: livekittest.Said}); n != 2 {
		t.Errorf("Lucy received %d messages, want 2", n)
	}
	// A message sent right after joining can arrive before LiveKit announces its author.
	server.Join(t, "meeting", "mia", livekittest.JoinOptions{Name: "Mia"}).Say("at once")
	ben.wait("the hasty message", func() bool {
		return times(ben, func(e bridge.Said) bool { return e.Name == "Mia" && e.Text == "at once" && e.To.IsZero() }) == 1
	})
	// No public message was delivered as private.
	lucy.Say("in private", lucy.Named("Ben")...)
	event(ben, "a later private message", func(e bridge.Said) bool { return e.Text == "in private" })
	for _, text := range []string{"as a stream", "twice", "no chat"} {
		if ben.countChat("Lucy", text, true) > 0 || text != "as a stream" && ben.countChat("Lucy", text, false) > 0 {
			t.Errorf("Ben received %q unexpectedly", text)
		}
	}
}

// A private message reaches only its recipient, in both directions.
func TestPrivateChat(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	s := newSite(t, "here", settings(server, "there"))
	ctx := within(t)
	lucy := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	max := server.Join(t, "meeting", "max", livekittest.JoinOptions{Name: "Max"})
	ann, ben := s.join("meeting", "Ann"), s.join("meeting", "Ben")
	id, err := lucy.WaitNamed(ctx, "Ann")
	must(t, err)
	ann.sees("Ben", "Lucy", "Max")
	ann.do(bridge.Say{ID: bridge.NewMessageID(), To: ann.waitNamed("Lucy").ID, Text: "for you"})
	must(t, lucy.WaitTold(ctx, livekittest.Told{What: lkguest.Whispered, Name: "Ann", Text: "for you"}))
	lucy.Say("and for you", id)
	event(ann, "a private message", func(e bridge.Said) bool {
		return e.Name == "Lucy" && e.To == ann.At.Self.ID && e.Text == "and for you"
	})
	lucy.Say("all")
	must(t, max.WaitTold(ctx, livekittest.Told{What: livekittest.Said, Text: "all"}))
	event(ben, "the public message", func(e bridge.Said) bool { return e.Text == "all" })
	read := max.Times(livekittest.Told{What: livekittest.Said}) + max.Times(livekittest.Told{What: lkguest.Whispered})
	if read != 1 || ben.countChat("Lucy", "and for you", true)+ben.countChat("Lucy", "and for you", false) > 0 {
		t.Error("other participants received the private message")
	}
}

// The mute states and active speakers of LiveKit participants are reflected in the local room.
func TestMutes(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	s := newSite(t, "here", settings(server, "there"))
	lucy := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	ann := s.join("meeting", "Ann")
	must(t, lucy.Publish(livekittest.Microphone), lucy.Publish(livekittest.Camera))
	id := ann.waitNamed("Lucy").ID
	state := func(audio, video bridge.TrackState) func() bool {
		return func() bool {
			for _, p := range ann.pubs {
				if p.Owner == id && p.Source == bridge.Camera && p.Audio == audio && p.Video == video {
					return len(ann.pubs) == 1
				}
			}
			return false
		}
	}
	ann.wait("audio and video", state(bridge.Live, bridge.Live))
	must(t, lucy.Mute(livekittest.Microphone, true))
	ann.wait("silence", state(bridge.Muted, bridge.Live))
	must(t, lucy.Mute(livekittest.Microphone, false))
	ann.wait("sound", state(bridge.Live, bridge.Live))
	for p := range ann.pubs {
		s.until(within(t), "it to be known as LiveKit's", func() bool { return s.Feeds("meeting", p) })
	}
	s.Speak("meeting", "there", "lucy")
	event(ann, "Lucy to talk", func(e bridge.Talking) bool { return e.ID == id && e.On })
	s.Speak("meeting", "there")
	event(ann, "Lucy to be silent", func(e bridge.Talking) bool { return e.ID == id && !e.On })
	must(t, lucy.Unpublish(livekittest.Camera))
	ann.wait("no video", state(bridge.Live, bridge.Absent))
	must(t, lucy.Unpublish(livekittest.Microphone))
	ann.wait("nothing", func() bool { return len(ann.pubs) == 0 })
}

// Text streams that would crash the SDK, and streams that never end, do not disrupt chat.
func TestMalformedTextStreams(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	s := newSite(t, "here", settings(server, "there"))
	ctx := within(t)
	lucy := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	ann := s.join("meeting", "Ann")
	_, err := lucy.WaitNamed(ctx, "Ann")
	must(t, err)
	ann.sees("Lucy")
	begin := func(id string) {
		must(t, sendRaw(lucy, &protocol.DataPacket{Value: &protocol.DataPacket_StreamHeader{StreamHeader: &protocol.DataStream_Header{
			StreamId: id, Topic: livekittest.ChatTopic,
			ContentHeader: &protocol.DataStream_Header_TextHeader{TextHeader: &protocol.DataStream_TextHeader{}},
		}}}))
	}
	for i := range 100 {
		begin(fmt.Sprint("endless ", i))
	}
	for i := range 100 {
		must(t, sendRaw(lucy, &protocol.DataPacket{Value: &protocol.DataPacket_StreamTrailer{StreamTrailer: &protocol.DataStream_Trailer{
			StreamId: fmt.Sprint("endless ", i), Attributes: map[string]string{"not": "announced"},
		}}}))
	}
	lucy.Say("all is well")
	event(ann, "chat", func(e bridge.Said) bool { return e.Text == "all is well" })
}

// sendRaw sends a data packet to all participants, even an invalid one.
func sendRaw(c *livekittest.Client, p *protocol.DataPacket) error {
	return livekittest.Send(c, rawPacket{p})
}

// rawPacket implements lksdk.DataPacket.
type rawPacket struct{ *protocol.DataPacket }

func (p rawPacket) ToProto() *protocol.DataPacket { return p.DataPacket }
