package livekit_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

func legacyPacket(payload string) *livekit.DataPacket {
	return &livekit.DataPacket{Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Topic: new("lk-chat-topic"), Payload: []byte(payload)}}}
}

func TestChatWithoutTextStreams(t *testing.T) {
	const all = "foreign,stream,both,notice,"
	for version, want := range map[string]string{"1.6.9": all, "2.8.1": all, "2.9.0": "both,", "2.15.0": "both,", "": "both,"} {
		inBubble(t, func(w *world) {
			mo, ann := w.guest("Mo"), w.joinCurrent("ann")
			old := w.connect("old", "/rtc?protocol=9&sdk=js&version="+version, token(w.T, "old"))
			mo.do(bridge.Say{ID: bridge.NewMessageID(), Text: "foreign"})
			for _, text := range []string{"stream", "both"} {
				for _, p := range []*livekit.DataPacket{header(text, "", false), chunk(text, text), trailer(text)} {
					ann.sendPacket("_reliable", p)
				}
			}
			ann.sendPacket("_reliable", legacyPacket(`{"id":"both","message":"both","ignoreLegacy":true}`))
			mo.do(bridge.AllowChat{})
			old.sendPacket("_reliable", legacyPacket(`{"message":"refused"}`))
			got := ""
			for _, p := range old.packets() {
				var line struct{ Message string }
				if json.Unmarshal(p.GetUser().GetPayload(), &line) != nil {
					continue
				}
				if p.GetUser().GetParticipantSid() == "" { //nolint:staticcheck // 1.x finds the sender by this field
					line.Message = "notice"
				}
				got += line.Message + ","
			}
			if !strings.HasPrefix(got, want) {
				t.Errorf("version %q reads %s, want %s", version, got, want)
			}
		})
	}
}

func TestChatWithoutIDs(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, old := w.guest("Mo"), w.join("old")
		old.sendPacket("_reliable", legacyPacket(`{"timestamp":1,"message":"yes"}`))
		first, _ := last[bridge.Said](mo)
		old.sendPacket("_reliable", legacyPacket(`{"timestamp":3,"message":"yes"}`))
		if second, _ := last[bridge.Said](mo); second.Text != "yes" || second.ID == first.ID {
			t.Error("another dialect does not get the second line")
		}
	})
}
