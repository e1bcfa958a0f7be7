package livekit_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

func (w *world) joinCurrent(identity string) *testClient {
	return w.connect(identity, "/rtc?protocol=17&client_protocol=2&capabilities=CAP_COMPRESSION_DEFLATE_RAW,other", token(w.T, identity))
}

func chatPackets() []*livekit.DataPacket {
	first := header("1", "", false)
	first.GetStreamHeader().GetTextHeader().AttachedStreamIds = []string{"file"}
	return []*livekit.DataPacket{
		first, chunk("1", "in "), chunk("1", "parts"), trailer("1"), header("2", "packed", true),
		{Value: &livekit.DataPacket_ChatMessage{ChatMessage: &livekit.ChatMessage{Id: "3", Message: "event"}}},
		{Value: &livekit.DataPacket_ChatMessage{ChatMessage: &livekit.ChatMessage{Id: "3", Message: "edit", EditTimestamp: proto.Int64(1)}}},
	}
}

func TestChatPassesUnchanged(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, ben := w.joinCurrent("ann"), w.joinCurrent("ben")
		sender := ben.participantNamed("ANN")
		if sender.GetClientProtocol() != 2 || !slices.Equal(sender.GetCapabilities(), []livekit.ClientInfo_Capability{livekit.ClientInfo_CAP_COMPRESSION_DEFLATE_RAW}) {
			t.Errorf("client_protocol and capabilities: %v", sender)
		}
		untranslatable := header("4", strings.Repeat("x", 300<<10), true)
		for i, p := range append(chatPackets(), untranslatable) {
			ann.sendPacket("_reliable", p)
			p.ParticipantIdentity, p.ParticipantSid = "ann", sender.GetSid()
			if got := ben.packets(); len(got) != i+1 || !proto.Equal(got[i], p) {
				t.Fatalf("after packet %d the receiver has %v", i, got)
			}
		}
		if got := ann.packets(); len(got) != 0 {
			t.Errorf("the sender got %v", got)
		}
	})
}

func TestChatRulesBindForwardedPackets(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		ann, ben := w.joinCurrent("ann"), w.joinCurrent("ben")
		ann.sendPacket("_reliable", header("0", "", false))
		ann.sendPacket("_reliable", chunk("0", "in time"))
		ann.sendPacket("_reliable", header("delayed", "", false))
		mo.do(bridge.AllowChat{On: false})
		for _, p := range append(chatPackets(), chunk("0", "late"), trailer("0"), chunk("delayed", "late"), trailer("delayed")) {
			ann.sendPacket("_reliable", p)
		}
		if got := ben.packets(); len(got) != 3 || got[2].GetStreamTrailer().GetReason() != "interrupted" {
			t.Errorf("with chat switched off the receiver got %v", got)
		}
		if !strings.Contains(ann.lastError(), "switched off") {
			t.Errorf("error = %q", ann.lastError())
		}
	})
}

func TestSimulate(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, ben := w.join("ann"), w.join("ben")
		simulate := func(p *testClient, s *livekit.SimulateScenario) { p.do(&livekit.SignalRequest_Simulate{Simulate: s}) }
		speaks := func() bool {
			return lastReceived(ben, (*livekit.SignalResponse).GetSpeakersChanged).GetSpeakers()[0].GetActive()
		}
		simulate(ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_SpeakerUpdate{SpeakerUpdate: 1}})
		during := speaks()
		time.Sleep(time.Second) // virtual time
		if settle(); !during || speaks() {
			t.Errorf("speaker update: active = %t, then %t", during, speaks())
		}
		simulate(ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_NodeFailure{NodeFailure: true}})
		if got := w.connect("ann", "/rtc?reconnect=1", token(t, "ann")).leaveStatus(); ann.leaveStatus() != "" || got != "STATE_MISMATCH RECONNECT" {
			t.Errorf("node failure: leave = %q, then %q", ann.leaveStatus(), got)
		}
		simulate(ben, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_ServerLeave{ServerLeave: true}})
		if got := ben.leaveStatus(); got != "SERVER_SHUTDOWN DISCONNECT" {
			t.Errorf("server leave: %q", got)
		}
	})
}
