package livekit_test

import (
	"maps"
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// speakers returns the last reported active state of each speaker, by sid.
func speakers(told []*livekit.SignalResponse) map[string]bool {
	got := map[string]bool{}
	for _, m := range told {
		for _, s := range m.GetSpeakersChanged().GetSpeakers() {
			got[s.GetSid()] = s.GetActive()
		}
	}
	return got
}

func TestJoinReportsActiveSpeakers(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		w.guest("Quiet")
		mo.publish(bridge.Camera)
		mo.do(bridge.ReportTalking{On: true})
		ann := w.join("ann")
		if got, want := speakers(ann.received), (map[string]bool{ann.participantNamed("Mo").GetSid(): true}); !maps.Equal(got, want) {
			t.Errorf("speakers = %v, want %v", got, want)
		}
	})
}

// Updates written to a connection just before it was found dead are lost, so a resume repeats them.
func TestSpeakersAreRepeated(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, stops, goesOn := w.join("ann"), w.guest("Stops"), w.guest("GoesOn")
		for _, g := range []*guest{stops, goesOn} {
			g.publish(bridge.Camera)
			g.do(bridge.ReportTalking{On: true})
		}
		stops.do(bridge.ReportTalking{})
		want := map[string]bool{ann.participantNamed("Stops").GetSid(): false, ann.participantNamed("GoesOn").GetSid(): true}
		ann.ws.Close()
		settle()
		ann = w.connect("ann", "/rtc?reconnect=1&sid="+ann.participantNamed("ANN").GetSid(), token(t, "ann"))
		if got := speakers(ann.received); !maps.Equal(got, want) {
			t.Errorf("speakers = %v, want %v", got, want)
		}
	})
}

// A participant that leaves while speaking must be reported as inactive, because the SDKs do not infer that.
func TestSpeakerLeaves(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, mo := w.join("ann"), w.guest("Mo")
		mo.publish(bridge.Camera)
		speaks := func(want bool) {
			t.Helper()
			if all := lastReceived(ann, (*livekit.SignalResponse).GetSpeakersChanged).GetSpeakers(); len(all) != 1 || all[0].GetActive() != want {
				t.Errorf("speakers = %v, want one with active = %t", all, want)
			}
		}
		mo.do(bridge.ReportTalking{On: true})
		speaks(true)
		if err := mo.Leave(t.Context(), bridge.ByWish); err != nil {
			t.Error(err)
		}
		settle()
		speaks(false)
	})
}

func TestSpeakersAfterResume(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, leaves, stops, begins := w.join("ann"), w.guest("Leaves"), w.guest("Stops"), w.guest("Begins")
		for _, g := range []*guest{leaves, stops, begins} {
			g.publish(bridge.Camera)
			g.do(bridge.ReportTalking{On: g != begins})
		}
		want := map[string]bool{ann.participantNamed("Leaves").GetSid(): false, ann.participantNamed("Stops").GetSid(): false, ann.participantNamed("Begins").GetSid(): true}
		ann.ws.Close()
		settle()
		stops.do(bridge.ReportTalking{})
		begins.do(bridge.ReportTalking{On: true})
		if err := leaves.Leave(t.Context(), bridge.ByWish); err != nil {
			t.Error(err)
		}
		ann = w.connect("ann", "/rtc?reconnect=1&sid="+ann.participantNamed("ANN").GetSid(), token(t, "ann"))
		if got := speakers(ann.received); !maps.Equal(got, want) {
			t.Errorf("speakers = %v, want %v", got, want)
		}
	})
}
