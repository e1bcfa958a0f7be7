package livekit_test

import (
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

var lunchPoll = bridge.StartPoll{Topic: "Lunch?", Choices: []string{"soup", "salad"}, Duration: time.Minute}

func TestVoteReachesNoClient(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann, ben := w.guest("Mo"), w.joinCurrent("ann"), w.joinCurrent("ben")
		mo.do(lunchPoll)
		before := len(ben.packets())
		legacy := func(payload string) *livekit.DataPacket {
			return &livekit.DataPacket{Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Topic: new("lk-chat-topic"), Payload: []byte(payload)}}}
		}
		for _, p := range []*livekit.DataPacket{
			header("1", "", false), chunk("1", "/vote 2"), trailer("1"), legacy(`{"id":"1","message":"/vote 2","ignoreLegacy":true}`),
			header("2", "/voet 2", true),
			{Value: &livekit.DataPacket_ChatMessage{ChatMessage: &livekit.ChatMessage{Id: "3", Message: "/vote 2"}}},
			legacy(`{"id":"3","message":"/vote 2"}`),
		} {
			ann.sendPacket("_reliable", p)
		}
		if got := strings.Join(ann.chatLines(), "\n"); strings.Count(got, `"salad" was counted`) != 2 || len(ben.packets()) > before {
			t.Errorf("the voter reads %q, and another client got %v", got, ben.packets()[before:])
		}
		reply := header("4", "I am hungry", true)
		reply.GetStreamHeader().GetTextHeader().ReplyToStreamId = "0"
		ann.sendPacket("_reliable", reply)
		if got := ben.packets()[before]; got.GetStreamHeader().GetTextHeader().GetReplyToStreamId() != "0" {
			t.Errorf("a reply has lost its reference: %v", got)
		}
		if got := strings.Join(ben.chatLines(), "\n"); strings.Count(got, "I am hungry") != 1 {
			t.Errorf("after an ordinary message, the other client reads %q", got)
		}
	})
}

func TestPollWarnsOfEncryptedChat(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann, ben := w.guest("Mo"), w.joinCurrent("ann"), w.joinCurrent("ben")
		ann.sendPacket("_reliable", &livekit.DataPacket{Value: &livekit.DataPacket_EncryptedPacket{EncryptedPacket: &livekit.EncryptedPacket{}}})
		w.guest("Late")
		mo.do(lunchPoll)
		for c, want := range map[*testClient]string{ann: "that message is public", ben: "do not see that message"} {
			if got := strings.Join(c.chatLines(), "\n"); !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}
