package whip_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

func TestEncoderUnderLimitedScreens(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		key := w.key(persist.StreamKey{Source: bridge.Screen})
		expect := func(after any, streams int) {
			t.Helper()
			if at := w.room(); len(at.Publications) != streams || w.service.Stats().Sessions != 1 {
				t.Fatalf("after %#v: %d streams, want %d; %+v", after, len(at.Publications), streams, w.service.Stats())
			}
		}
		do := func(c bridge.Command, streams int) {
			t.Helper()
			check(t, w.moderator.Do(t.Context(), c))
			expect(c, streams)
		}
		connect := func(streams int) {
			t.Helper()
			w.connect("/whip/demo", key, "sendonly")
			expect("connecting", streams)
		}
		connect(1)
		encoder := w.room().Publications[0].Owner
		allow, disallow := bridge.Permit{Target: encoder, Add: bridge.PublishScreen}, bridge.Permit{Target: encoder, Remove: bridge.PublishScreen}
		do(bridge.LimitScreens{On: true}, 0)
		do(allow, 1)
		connect(1)
		do(bridge.Unpublish{ID: w.room().Publications[0].ID}, 0)
		do(bridge.AllowHands{}, 0) // other events do not restart a stopped screen
		do(disallow, 0)
		connect(0)
		do(bridge.LimitScreens{}, 1)

		do(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "A"}, Members: []bridge.ParticipantID{encoder}}}}, 0)
		do(bridge.LimitScreens{On: true}, 0)
		do(bridge.CloseBreakouts{}, 0)
		do(allow, 1)
	})
}
