package bridge_test

import (
	"testing"

	"dragoman/bridge"
)

func TestOtherRoomsDoNotWakeAGuest(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		w.ann.SelectOtherRooms(bridge.OtherRoomsIfManaging)
		got := w.open(0, members(w.ann), members(w.bob))
		equal(t, "Ann's events of other rooms", len(eventsOf[bridge.Elsewhere](got[w.ann])), 0)
		equal(t, "Bob's list", len(w.bob.View.Elsewhere), 2)
		if len(w.ann.Ready()) > 0 {
			<-w.ann.Ready()
		}
		w.mo.Does(bridge.RaiseHand{Up: true})
		w.add(bridge.JoinRequest{Name: "Cy"})
		expectCode(t, w.bob.Leave(ctx(t), bridge.ByWish), 0)
		equal(t, "Ann's wakeups", len(w.ann.Ready()), 0)
	})
}
