package livekit_test

import (
	"strings"
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

func TestCommandReachesNoClient(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, ben := w.joinCurrent("ann"), w.joinCurrent("ben")
		before := len(ben.packets())
		for _, p := range []*livekit.DataPacket{
			header("1", "", false), chunk("1", "/con"), chunk("1", "sent no."), trailer("1"),
			header("2", "/consent is not given by me, neither now nor later", true),
			header("3", "/consent no", false, "the sender of notices"),
		} {
			ann.sendPacket("_reliable", p)
		}
		if got := strings.Join(ann.chatLines(), "\n"); strings.Count(got, "will leave you out") != 3 || len(ben.packets()) > before {
			t.Errorf("the sender reads %q, and another client got %v", got, ben.packets()[before:])
		}
	})
}

func TestDisabledChatSparesMessagesToModerators(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann, ben := w.guest("Mo"), w.joinCurrent("ann"), w.joinCurrent("ben")
		mo.do(bridge.AllowChat{SpareModerators: true})
		before, moderator := len(ben.packets()), "~"+mo.At.Self.ID.String()
		ann.sendPacket("_reliable", header("1", "help", false, moderator))
		ann.sendPacket("_reliable", header("2", "to both", false, moderator, "ben"))
		ann.sendPacket("_reliable", header("3", "to all", false))
		if said, _ := last[bridge.Said](mo); said.Text != "help" || len(ben.packets()) > before {
			t.Errorf("the moderator reads %q, and another client got %v", said.Text, ben.packets()[before:])
		}
	})
}
