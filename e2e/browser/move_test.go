//go:build long && !race

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/dialects/admin"
	ahoy "dragoman/dialects/ahoy/client"
	"dragoman/e2e/node"
)

// TestLiveKitMove moves livekit-client and the Go SDK to another room, one after the other. Each receives the
// other's media there on the peer connections that it had before.
func TestLiveKitMove(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	door, lara := liveKitEndpoint(n.Ports().HTTP), openLKClient(t, serve(t), "Lara")
	luc := lara.joinWithSDKPeer(door, "meeting")
	lara.sees(&guest{name: "Luc"})
	movedTo := func(room string, others int) {
		t.Helper()
		lara.waitReport("is in "+room, func(p report) error {
			if p.Moved != room || len(p.Participants) != others || p.Reconnects+len(p.Problems) > 0 {
				return fmt.Errorf("%+v", p)
			}
			return nil
		})
	}
	meet := func() {
		t.Helper()
		lara.sees(&guest{name: "Luc"})
		before := luc.Received("lara", lkguest.Camera).Foreign
		check(t, luc.Wait(timeoutContext(t), "frames", func() bool {
			now := luc.Received("lara", lkguest.Camera).Foreign
			before = min(before, now) // a new subscription counts from 0
			return now >= before+minFrames
		}))
	}
	api := lksdk.NewRoomServiceClient("http"+strings.TrimPrefix(door.URL, "ws"), door.Key, door.Secret)
	move := func(identity string) {
		t.Helper()
		_, err := api.MoveParticipant(t.Context(), &livekit.MoveParticipantRequest{Room: "meeting", Identity: identity, DestinationRoom: "office"})
		check(t, err)
	}
	move("lara")
	movedTo("office", 0)
	check(t, luc.WaitTold(timeoutContext(t), lkguest.Told{What: lkguest.Left, Who: "lara"}))
	move("luc")
	check(t, luc.WaitTold(timeoutContext(t), lkguest.Told{What: lkguest.Moved, Text: "office"}))
	meet()

	// The admin API moves both back, into the room that has stayed open.
	operator := node.Operator(n.Admin())
	office, err := operator.Room(t.Context(), "office")
	check(t, err)
	for _, p := range office.Participants {
		var id bridge.ParticipantID
		check(t, id.UnmarshalText([]byte(p.ID)), operator.Move(t.Context(), "office", admin.Move{Participant: id, Room: "meeting", Force: true}))
	}
	movedTo("meeting", 1)
	meet()
	if n := luc.Times(lkguest.Told{What: lkguest.Reconnecting}); n > 0 {
		t.Errorf("the Go SDK reconnected %d times", n)
	}
}

// TestDashboardOfBreakoutRooms opens breakout rooms, reassigns a participant, closes them and moves a participant to
// another room.
func TestDashboardOfBreakoutRooms(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	for _, name := range []string{"Ann", "Ben", "<b>Cem</b>", "Dora"} {
		c, err := ahoy.Join(t.Context(), ahoy.Config{URL: "ws://" + n.Ports().HTTP + "/ahoy/"}, ahoy.Ticket{Room: "class", Name: name, Create: name == "Ann"})
		check(t, err)
		t.Cleanup(c.Close)
	}
	_, err := node.Operator(n.Admin()).Create(t.Context(), admin.Spec{ID: "office"})
	b := chromium.tab(t, "dashboard")
	check(t, err, b.Open(timeoutContext(t), n.Admin()+"/#room/class"))
	until := func(condition string) {
		t.Helper()
		if err := b.Wait(timeoutContext(t), condition); err != nil {
			t.Fatalf("%v\n%s", err, b.Console())
		}
	}
	press := func(label string) {
		t.Helper()
		until(fmt.Sprintf("((b) => b && (b.click(), true))([...document.querySelectorAll('button')].find((b) => b.textContent === %q && !b.hidden))", label))
	}
	const rooms = "[...document.querySelectorAll('#breakout-people td:nth-child(3)')].map((c) => c.textContent)"
	press("Breakout rooms")
	until("(document.querySelector('#breakout-minutes').value = '15', true)")
	press("Open and distribute")
	until(rooms + ".includes('Room 1') && " + rooms + ".includes('Room 2') && document.querySelector('#room').textContent.includes('Room 2')")
	until("document.querySelector('#breakout-people').textContent.includes('<b>Cem</b>')")
	until("((s) => (s.value = '', s.dispatchEvent(new Event('change')), true))(document.querySelector('#breakout-people select'))")
	until(rooms + "[0] === 'Main room'")
	for name, screen := range screens {
		check(t, b.Show(timeoutContext(t), screen))
		if pictures() {
			check(t, b.Save(timeoutContext(t), filepath.Join(os.TempDir(), "dragoman-e2e", t.Name()), name))
		}
		until("document.documentElement.scrollWidth <= document.documentElement.clientWidth")
	}
	press("Close all")
	until(rooms + ".filter((r) => r === 'Main room').length === 4 && !document.querySelector('#room').textContent.includes('breakout rooms')")
	press("Done")
	until("(window.prompt = () => 'office', true)")
	press("Move")
	(&guest{T: t, Tab: b}).opensRoom("office")
	until("document.querySelectorAll('#participants tbody tr').length === 1")
}
