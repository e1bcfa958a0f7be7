package ahoy_test

import (
	"net/netip"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
)

func (w *world) createWeekly(id bridge.RoomID) {
	w.createRoom(bridge.Spec{ID: id, Realm: bridge.GuestRealm, Settings: bridge.Settings{Title: "Weekly"}})
}

// expectByTitle joins by the title on a new connection. An empty ID stands for a refusal.
func (w *world) expectByTitle(name, id string) {
	w.T.Helper()
	want := object{"status": 200, "conferenceID": id}
	if id == "" {
		want = object{"status": 404}
	}
	u := w.dial()
	checkSubset(w.T, u.request("CONFERENCE_JOIN_request", object{"conferenceID": "Weekly", "name": name}), want)
	u.close()
}

func TestTitleAdmitsOnlyAMembersScreen(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createWeekly("r")
		w.expectByTitle("Mia (screen)", "")
		mia := w.joinClient("r", " Mia ")
		for _, name := range []string{"Eve", "Mia", "Eve (screen)", " (screen)"} {
			w.expectByTitle(name, "")
		}
		w.expectByTitle(" Mia  (screen)", "r")

		host := w.Join(bridge.JoinRequest{Room: "r", Name: "Host", Grant: bridge.Grant{Role: bridge.Moderator}})
		host.Must(bridge.Amend{Target: participant(t, host, " Mia "), Name: "Maria"})
		w.expectByTitle("Mia (screen)", "r")
		w.expectByTitle("Host (screen)", "")

		mia.close()
		wait(2 * second)
		w.expectByTitle("Mia (screen)", "")
	})
}

func TestTitleRefusesAScreenAtAnotherAddress(t *testing.T) {
	inBubble(t, nil, func(_ *testing.T, w *world) {
		w.createWeekly("r")
		w.Join(bridge.JoinRequest{Room: "r", Name: "Mia", Dialect: "ahoy", Remote: netip.MustParseAddr("198.51.100.7")})
		w.expectByTitle("Mia (screen)", "")
		w.joinClient("r", "Mia")
		w.expectByTitle("Mia (screen)", "r")
	})
}

func TestScreenFindsItsUserAmongRoomsOfOneName(t *testing.T) {
	inBubble(t, nil, func(_ *testing.T, w *world) {
		w.createWeekly("first")
		w.createWeekly("second")
		w.joinClient("first", "Mia")
		w.joinClient("second", "Tom")
		w.expectByTitle("Mia (screen)", "first")
		w.expectByTitle("Tom (screen)", "second")

		w.createRoom(bridge.Spec{ID: "Weekly", Realm: bridge.GuestRealm})
		w.joinClient("Weekly", "Eve")
		w.expectByTitle("Mia (screen)", "first")
		w.expectByTitle("Eve (screen)", "Weekly")
		w.expectByTitle("Hall (screen)", "Weekly")
	})
}

func TestScreenByTitleOnAnotherNode(t *testing.T) {
	for name, rooms := range clustertest.Topologies() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorldOn(t, rooms).open()
				defer w.Close()
				w.createWeekly("r")
				w.joinClient("r", "Mia")
				w.expectByTitle("Eve (screen)", "")
				w.expectByTitle("Mia (screen)", "r")
			})
		})
	}
}
