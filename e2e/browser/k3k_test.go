//go:build long && !race

package browser

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/node"
)

// startK3kJoin opens the lobby for a k3k client and starts joining, without waiting for the result.
func startK3kJoin(t *testing.T, n *node.Node, room, name, password string) *guest {
	t.Helper()
	g := open(t, n, name, "k3k", url.Values{"room": {room}, "audio": {"0"}, "video": {"0"}})
	g.run(fmt.Sprintf("document.getElementById('password').value = %q", password))
	g.run("void window.lobby.join()")
	return g
}

// answerPrompt waits until the page prompts for the password, and enters one.
func (g *guest) answerPrompt(password, because string) {
	g.Helper()
	g.until("is asked for the password", func(stats) error {
		if text := eval[string](g, "document.getElementById('ask').open ? document.getElementById('ask-text').textContent : ''"); !strings.Contains(text, because) {
			return fmt.Errorf("the prompt is %q", text)
		}
		return nil
	})
	g.run(fmt.Sprintf(`(document.getElementById("ask-value").value = %q, document.querySelector("#ask [value=ok]").click())`, password))
}

// TestPassword checks that a room created with a password prompts other clients for it, and that the wire panel
// shows their join requests.
func TestPassword(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	maker := startK3kJoin(t, n, "vault", "Kim", "sesame")
	maker.waitJoined()
	other := startK3kJoin(t, n, "vault", "Kai", "")
	other.answerPrompt("wrong", "needs a password")
	other.answerPrompt("sesame", "is wrong")
	other.waitJoined()
	shown := eval[[]string](other, `(() => {
		document.getElementById("tab-wire").click();
		return [...document.querySelectorAll("#frames .title")].map((x) => x.textContent);
	})()`)
	at := 0
	for _, want := range []string{
		"POST v1/names", "200 POST v1/names", "POST v1/invite/verify", "200 POST v1/invite/verify", "GET v1/turn", "200 GET v1/turn",
		"POST v1/rooms/", "401 POST v1/rooms/", "200 POST v1/rooms/", "control join", "control join_success",
	} {
		for ; at < len(shown) && !strings.HasPrefix(shown[at], want); at++ {
		}
		if at == len(shown) {
			t.Fatalf("%q is missing or out of order in %q", want, shown)
		}
	}
	if pictures() {
		other.save("wire")
	}
}

// TestWaitingRoom checks that a moderator can admit a waiting participant with the page's button, and kick them.
func TestWaitingRoom(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Rooms = []config.Room{{Name: "office", Settings: bridge.Settings{WaitingRoom: true}, Secrets: config.Secrets{Moderator: "boss"}}}
	}})
	moderator := startK3kJoin(t, n, "office", "Mo", "boss")
	moderator.waitJoined()
	waits := func(g *guest) {
		t.Helper()
		g.until("waits", func(s stats) error {
			if s.State != "joining" || !strings.Contains(s.Status, "waiting room") {
				return fmt.Errorf("state %q, problem %q, status %q", s.State, s.Problem, s.Status)
			}
			return nil
		})
	}
	knocks := func(want string) {
		t.Helper()
		moderator.until("sees the waiting list", func(stats) error {
			if got := eval[string](moderator, "document.getElementById('knocking').innerText"); !strings.HasPrefix(got, want) || want == "" && got != "" {
				return fmt.Errorf("shown: %q", got)
			}
			return nil
		})
	}
	other := startK3kJoin(t, n, "office", "Kai", "")
	waits(other)
	knocks("Kai")
	if pictures() {
		moderator.save("knocking")
	}
	moderator.run(`document.querySelector("#knocking button").click()`)
	other.waitJoined()
	knocks("")
	moderator.run(`window.lobby.kick((await window.lobby.stats()).participants.find((p) => p.name === "Kai").id)`)
	other.until("is notified of the kick", func(s stats) error {
		if s.State != "idle" || !strings.Contains(s.Problem, "removed") {
			return fmt.Errorf("state %q, problem %q", s.State, s.Problem)
		}
		return nil
	})
}

// TestReconnect checks that a client which loses its connection resumes with the same ID, and that media flows
// again.
func TestReconnect(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	from := enter(t, n, "tunnel", "Anna", "ahoy")
	lost := open(t, n, "Kim", "k3k", url.Values{"room": {"tunnel"}})
	lost.run(`(window.WebSocket = class extends WebSocket {
		constructor(...a) { super(...a); window.last = this; }
	}, window.lobby.join())`)
	lost.waitJoined()
	lost.meets(from)
	from.meets(lost)
	lost.run(`window.lobby.say("before")`)
	from.reads(lost, "before")
	was := eval[string](lost, "(async () => (await window.lobby.stats()).id)()")
	lost.run("window.last.close()")
	lost.until("is back", func(s stats) error {
		if s.Status != "" || eval[int](lost, `window.lobby.frames().filter((f) => f.text.includes('"join_success"')).length`) < 2 {
			return fmt.Errorf("state %q, problem %q, status %q", s.State, s.Problem, s.Status)
		}
		return nil
	})
	if is := eval[string](lost, "(async () => (await window.lobby.stats()).id)()"); is != was {
		t.Errorf("the ID changed from %s to %s", was, is)
	}
	lost.meets(from)
	from.meets(lost)
	lost.until("has no duplicate chat message or participant", func(s stats) error {
		if len(s.Chat) != 1 || len(s.Participants) != 1 {
			return fmt.Errorf("chat %+v, participants %+v", s.Chat, s.Participants)
		}
		return nil
	})
}

// TestAskedToMute checks that the page mutes itself when a moderator requests it.
func TestAskedToMute(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	g := enter(t, n, "noise", "Kim", "k3k")
	rest := client.REST{Base: n.URL() + "/k3k"}
	place, err := rest.Named(t.Context(), "noise")
	if err != nil {
		t.Fatal(err)
	}
	pass, err := rest.StartInvited(t.Context(), place.Invite, "", "")
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.Join(t.Context(), client.Config{URL: "ws" + strings.TrimPrefix(n.URL(), "http") + "/k3k/signaling", Name: "Mo", Web: true}, pass)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	talks := func(want bool) {
		t.Helper()
		g.until(fmt.Sprintf("sends audio: %t", want), func(s stats) error {
			people, err := c.People(t.Context())
			if err != nil || len(people) != 1 || people[0].Media.Video == nil || people[0].Media.Video.Audio != want {
				return errors.Join(err, fmt.Errorf("%+v", people))
			}
			if pressed := eval[string](g, `document.getElementById("mute-audio").getAttribute("aria-pressed")`) == "true"; pressed == want {
				return fmt.Errorf("the mute button is pressed: %t, status %q", pressed, s.Status)
			}
			return nil
		})
	}
	talks(true)
	people, err := c.People(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Act(t.Context(), "media", "moderator_mute", map[string]any{"targets": []string{people[0].ID}, "force": true}); err != nil {
		t.Fatal(err)
	}
	talks(false)
	g.until("shows who requested the mute", func(s stats) error {
		if !strings.HasPrefix(s.Status, "Mo has asked") {
			return fmt.Errorf("status %q", s.Status)
		}
		return nil
	})
	g.run(`window.lobby.mute("audio", false)`)
	talks(true)
}
