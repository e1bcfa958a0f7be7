//go:build long

package roomids

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit/quiet"
	"dragoman/e2e/testkit"
)

// TestFederation searches for a site's secret IDs at a second site, where any client may enter the federated rooms.
func TestFederation(t *testing.T) {
	quiet.SDK()
	far, near := newSite(t, nil), newSite(t, nil)
	far.openRooms = []string{"*"}
	far.start()
	near.more = fmt.Sprintf(`livekit: [{name: far, url: "ws://%s/livekit", key: web, secret: %q, rooms: ["*"], open_rooms: ["*"]}]`, far.node.Ports().HTTP, secret)
	near.start()

	seekers := far.beginColumns(slices.Concat(publicColumns(), nkmediaColumns()))
	names := []string{"asn, scheduled", "lobby meeting", "Ahoy, generated", "lobby guest, generated", "lobby guest, chosen"}
	rooms := near.create(slices.DeleteFunc(rows(), func(r *row) bool { return !slices.Contains(names, r.name) }))
	for _, r := range rooms {
		near.newClient("nora").withSession().joinLobby(object{"room": r.id})
		far.awaitMember(r)
		far.capture(`("result":"ok")`, far.newClient("nora").connectNkMEDIA().publishNkMEDIA(r.id, ""))
	}
	far.settle()
	far.checkCells(seekers, rooms)
}

func (s *site) awaitMember(r *row) {
	for end := time.Now().Add(testkit.Timeout); ; <-time.After(20 * time.Millisecond) { // polls
		if info, _ := s.node.Internals().Rooms.Lookup(s.Context(), bridge.RoomID(r.id)); info.Members > 0 {
			return
		}
		if time.Now().After(end) {
			s.Fatalf("%s: the room is not federated", r.name)
		}
	}
}
