package livekit_test

import (
	"maps"
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// speakers returns whom messages call active or not, by sid.
func speakers(told []*livekit.SignalResponse) map[string]bool {
	got := map[string]bool{}
	for _, m := range told {
		for _, s := range m.GetSpeakersChanged().GetSpeakers() {
			got[s.GetSid()] = s.GetActive()
		}
	}
	return got
}

func TestNewcomerIsToldWhoSpeaks(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		w.guest("Quiet")
		mo.publishes(bridge.Camera)
		mo.does(bridge.ReportTalking{On: true})
		ann := w.join("ann")
		if got, want := speakers(ann.told), (map[string]bool{ann.sees("Mo").GetSid(): true}); !maps.Equal(got, want) {
			t.Errorf("she is told %v, want %v", got, want)
		}
	})
}

// What was written into a connection just before it was found dead has not arrived.
func TestSpeakersAreRepeated(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, stops, goesOn := w.join("ann"), w.guest("Stops"), w.guest("GoesOn")
		for _, g := range []*guest{stops, goesOn} {
			g.publishes(bridge.Camera)
			g.does(bridge.ReportTalking{On: true})
		}
		stops.does(bridge.ReportTalking{})
		want := map[string]bool{ann.sees("Stops").GetSid(): false, ann.sees("GoesOn").GetSid(): true}
		ann.ws.Close()
		calm()
		ann = w.connect("ann", "/rtc?reconnect=1&sid="+ann.sees("ANN").GetSid(), token(t, "ann"))
		if got := speakers(ann.told); !maps.Equal(got, want) {
			t.Errorf("she is told %v, want %v", got, want)
		}
	})
}

// Who leaves in the middle of a word is no speaker any more: the SDKs do not conclude that.
func TestSpeakerLeaves(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, mo := w.join("ann"), w.guest("Mo")
		mo.publishes(bridge.Camera)
		speaks := func(want bool) {
			t.Helper()
			if all := heard(ann, (*livekit.SignalResponse).GetSpeakersChanged).GetSpeakers(); len(all) != 1 || all[0].GetActive() != want {
				t.Errorf("the speakers are %v, want one who is active: %t", all, want)
			}
		}
		mo.does(bridge.ReportTalking{On: true})
		speaks(true)
		if err := mo.Leave(t.Context(), bridge.ByWish); err != nil {
			t.Error(err)
		}
		calm()
		speaks(false)
	})
}

func TestSpeakersAfterComingBack(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, leaves, stops, begins := w.join("ann"), w.guest("Leaves"), w.guest("Stops"), w.guest("Begins")
		for _, g := range []*guest{leaves, stops, begins} {
			g.publishes(bridge.Camera)
			g.does(bridge.ReportTalking{On: g != begins})
		}
		want := map[string]bool{ann.sees("Leaves").GetSid(): false, ann.sees("Stops").GetSid(): false, ann.sees("Begins").GetSid(): true}
		ann.ws.Close()
		calm()
		stops.does(bridge.ReportTalking{})
		begins.does(bridge.ReportTalking{On: true})
		if err := leaves.Leave(t.Context(), bridge.ByWish); err != nil {
			t.Error(err)
		}
		ann = w.connect("ann", "/rtc?reconnect=1&sid="+ann.sees("ANN").GetSid(), token(t, "ann"))
		if got := speakers(ann.told); !maps.Equal(got, want) {
			t.Errorf("she is told %v, want %v", got, want)
		}
	})
}
