//go:build long && !race

package browser

import (
	"bytes"
	"crypto/rand"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/store/pgtest"
	"dragoman/config"
	"dragoman/e2e/node"
)

var lectureGuests = flag.Int("lecture.guests", 500, "the number of guests in TestAdmitAllInALecture")

// joinScripted joins as the meeting view does, by "room" or "invite". The channel is closed when the client is inside.
func joinScripted(t *testing.T, n *node.Node, dialer *websocket.Dialer, name, by, value string) <-chan struct{} {
	ws, _, err := dialer.Dial("ws"+strings.TrimPrefix(n.URL(), "http")+"/lobby/meeting", nil)
	check(t, err)
	t.Cleanup(func() { ws.Close() })
	check(t, ws.WriteJSON(map[string]string{"type": "join", by: value, "name": name, "key": rand.Text(), "visit": rand.Text()}))
	inside := make(chan struct{})
	reportInside := sync.OnceFunc(func() { close(inside) })
	go func() {
		start := make([]byte, 32)
		for { // reading responds to pings
			_, frame, err := ws.NextReader()
			if err != nil {
				return
			}
			if size, _ := io.ReadFull(frame, start); bytes.Contains(start[:size], []byte(`"snapshot"`)) {
				reportInside()
			}
		}
	}()
	return inside
}

// startLecture opens a user's room in Chromium, and fills its waiting room. guests has the results of joinScripted.
func startLecture(t *testing.T, n *node.Node, size int) (host *guest, invite string, guests []<-chan struct{}) {
	host = openLink(t, &chromium, n.URL(), "Nora", "lobby")
	saved := eval[struct{ Room, URL string }](host, `(async () => {
		const post = async (route, body) => (await fetch("/lobby/home/api/" + route,
			{ method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) })).json();
		await post("session", { user: "Nora", password: "any" });
		const { room } = await post("rooms", { title: "Lecture", waiting_room: true });
		return { room, url: (await post("rooms/" + room + "/links", {})).url };
	})()`)
	check(t, host.Show(t.Context(), screens["wide"]), host.Open(t.Context(), n.URL()+"/?view=meeting&room="+saved.Room))
	host.withoutDevices().submitsForm().waitJoined()
	invite = path.Base(saved.URL)
	for i := 1; i <= size; i++ {
		guests = append(guests, joinScripted(t, n, websocket.DefaultDialer, fmt.Sprint("Guest ", i), "invite", invite))
		if i%50 == 0 || i == size {
			host.opensDoor().waitFor(fmt.Sprintf(`document.getElementById("waiting-count").textContent === "%d"`, i))
		}
	}
	return host, invite, guests
}

// TestAdmitAllInALecture needs an idle host.
func TestAdmitAllInALecture(t *testing.T) {
	postgres, err := pgtest.Start(t.Context())
	check(t, err)
	t.Cleanup(func() { postgres.Close() })
	database, err := postgres.Database(t.Context())
	check(t, err)
	proxy := pgtest.NewProxy(t, database)
	n := node.Start(t, node.Options{Level: slog.LevelWarn, Config: func(c *config.Config) {
		c.Store.URL, c.Store.Key = bridge.Secret(proxy.URL), bridge.Secret(rand.Text())
	}})
	host, _, guests := startLecture(t, n, *lectureGuests)
	proxy.SetRoundTrip(20 * time.Millisecond)
	defer proxy.SetRoundTrip(0)
	host.run(`(() => {
		let last = performance.now();
		Object.assign(window, { longestPause: 0, sockets: 0 });
		setInterval(() => { longestPause = Math.max(longestPause, performance.now() - last); last = performance.now(); }, 20);
		window.WebSocket = class extends WebSocket { constructor(...args) { super(...args); sockets++; } };
	})()`)

	start, timeout := time.Now(), time.After(time.Minute)
	host.presses("#admit-all", "")
	for i, inside := range guests {
		select {
		case <-inside:
		case <-timeout:
			t.Fatalf("guest %d is still waiting", i+1)
		}
	}
	admitted := time.Since(start)
	host.shows("#door-state", "Nobody is waiting")
	host.presses("#tab-people", "")
	host.waitFor(fmt.Sprintf(`document.getElementById("roster").childElementCount === %d`, len(guests)+1))
	shown := time.Since(start)
	host.presses("#hand", "")
	host.shows("#roster .hand", "")
	host.presses("#previous-page", "")
	host.waitFor(`[...document.querySelectorAll(".tile")].at(-1).checkVisibility()`)
	pause := eval[float64](host, "longestPause")
	t.Logf("%d guests are inside after %v, and listed after %v; the page paused for at most %.0f ms", len(guests), admitted, shown, pause)
	if shown > 10*time.Second || pause > 1000 {
		t.Error("want at most 10 s, and pauses of at most 1000 ms")
	}
	if eval[int](host, "sockets") > 0 {
		t.Error("the page has opened another connection")
	}
}

func TestAdmitAllLosesItsConnection(t *testing.T) {
	n := node.Start(t, node.Options{})
	host, invite, _ := startLecture(t, n, 8)
	host.run(`(() => {
		const { send } = WebSocket.prototype;
		WebSocket.prototype.send = function () { this.close(4000); };
		window.repair = () => { WebSocket.prototype.send = send; };
	})()`)
	host.presses("#admit-all", "")
	host.shows("#door-state", "Not connected")
	host.shows("#admitAll-banner", "and 3 more")
	host.waitFor("!" + visibleWith("#alone", ""))
	if pictures() {
		host.save("offline")
	}
	joinScripted(t, n, websocket.DefaultDialer, "Late guest", "invite", invite)
	host.run("repair()")
	host.shows("#door-state", "9 people are waiting")
	host.presses("#admitAll-banner button", "Try again")
	host.shows("#door-state", "1 person is waiting")
	host.waitFor("!" + visibleWith("#admitAll-banner", ""))
}
