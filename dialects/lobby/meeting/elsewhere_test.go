package meeting

import (
	"testing"

	"dragoman/bridge"
)

func TestOnlyModeratorsListOtherRooms(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, replayed := w.join(), w.join()
		w.query = "?ownroom"
		guest := w.join()
		expectNoList := func(when string) {
			t.Helper()
			if guest.take("elsewhere", nil) || len(guest.Elsewhere) > 0 {
				t.Errorf("the guest has received other rooms %s", when)
			}
		}
		resume := func() {
			guest.ws.Close()
			guest.take("", nil)
			if guest = guest.reconnect(); !guest.Resumed {
				t.Fatal("the session was not resumed")
			}
		}
		host.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", []bridge.ParticipantID{guest.Self.ID, replayed.Self.ID}}}})
		if !replayed.take("elsewhere", nil) {
			t.Error("a replay has not received other rooms")
		}
		expectNoList("in the move")
		resume()
		expectNoList("in a resumption")

		host.expect("", "promote", guest.asTarget())
		guest.receives("elsewhere", host.Self.ID.String())
		host.expect("", "hand", fields{"on": true})
		guest.receives("elsewhere", `"hand"`)
		host.expect("", "demote", guest.asTarget())
		guest.receives("elsewhere", `"gone":true`)
		host.expect("", "hand", nil)
		expectNoList("after a demotion")

		guest.ws.Close()
		guest.take("", nil)
		host.expect("", "promote", guest.asTarget())
		if resume(); len(guest.Elsewhere) != 1 {
			t.Errorf("after a promotion during an outage, the snapshot lists %v, want the host", guest.Elsewhere)
		}
	})
}

func TestShortDepartures(t *testing.T) {
	inWorld(t, func(_ *testing.T, w world) {
		host, leaver := w.join(), w.join()
		host.expect("", "kick", leaver.asTarget())
		host.receives("member", `{"id":"`+leaver.Self.ID.String()+`","gone":true}`)
	})
}
