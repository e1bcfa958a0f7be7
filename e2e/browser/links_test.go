//go:build long && !race

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/gate"
	"dragoman/config"
	"dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
	"dragoman/dialects/lobby"
	"dragoman/e2e/node"
)

// joinByForm enters the name in the lobby's form and joins without camera and microphone.
func (g *guest) joinByForm() {
	g.Helper()
	g.run(fmt.Sprintf(`(document.getElementById("name").value = %q, document.getElementById("with-audio").checked = document.getElementById("with-video").checked = false)`, g.name))
	g.run("void window.lobby.join()")
}

// withOwnListeners configures each dialect with its own listener and the settings under its name.
func withOwnListeners(settings map[string]map[string]any) (all []config.Dialect) {
	for name := range dialects {
		all = append(all, config.Dialect{Name: name, Enabled: true, Listen: "127.0.0.1:0", Settings: settings[name]})
	}
	return all
}

// TestLinks checks that invitation links lead into the room on every listener.
func TestLinks(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Dialects = withOwnListeners(nil) }})
	resp, err := http.Get(n.URL() + "/lobby/card.json?room=plans")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var card struct {
		JoinMethods []lobby.JoinMethod `json:"ways"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&card); err != nil {
		t.Fatal(err)
	}
	host := enterAsViewer(t, n, "plans", "Anna", "ahoy")
	came := 0
	arrives := func(host *guest, link, dialect string) {
		t.Helper()
		came++
		g := openLink(t, &chromium, link, fmt.Sprint("Guest ", came), dialect)
		g.joinByForm()
		g.waitJoined()
		host.until("sees "+g.name+", who has come by "+link, func(s stats) error {
			_, err := s.find(g.name, false)
			return err
		})
	}
	for _, w := range card.JoinMethods {
		if strings.Contains(w.URL, "/invite/") {
			arrives(host, w.URL, "k3k")
		}
	}
	if came < 2 {
		t.Errorf("%d links of k3k: %+v", came, card.JoinMethods)
	}
	// An organizer schedules a meeting through each listener.
	begin := time.Now().Truncate(time.Second)
	shared, own := n.Ports().HTTP, n.Ports().Dialects["asn"]
	for at, base := range map[string]string{shared: "http://" + shared + "/asn", own: "http://" + own} {
		var made rose.ScheduleMeetingResult
		plans := rose.ScheduleMeetingArgument{Subject: "Plans", Start: begin, End: begin.Add(time.Hour)}
		if err := client.Post(t.Context(), nil, base, "olga", "", "asnScheduleMeeting", &plans, &made); err != nil {
			t.Fatal(err)
		}
		link, err := url.Parse(*made.Meeting.JoinURL)
		if err != nil {
			t.Fatal(err)
		}
		if link.Host != shared {
			t.Errorf("the invitation created at %s links to %s", base, link)
		}
		link.Host = at
		olga := enterAsViewer(t, n, made.Meeting.ConferenceID, "Olga", "asn")
		arrives(olga, link.String()+"&dialect=asn", "asn")    // as older versions have sent it
		arrives(olga, link.String()+"&view=meeting", "lobby") // the default outside development mode
		cancel := rose.CancelMeetingArgument{ConferenceID: made.Meeting.ConferenceID}
		check(t, client.Post(t.Context(), nil, base, "olga", "", "asnCancelMeeting", &cancel, &rose.CancelMeetingResult{}))
		late := openLink(t, &chromium, link.String()+"&view=meeting", "Late", "lobby")
		late.shows("#what", "cancelled")
	}
}

// TestAccount checks that the lobby prompts for a user name and password if the dialect requires an account.
func TestAccount(t *testing.T) {
	t.Parallel()
	users := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(users, []byte("jmueller:"+string(gate.Hash("secret"))+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	section := map[string]any{"user_file": users}
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Dialects = withOwnListeners(map[string]map[string]any{"asn": section, "nkmedia": section})
	}})
	for _, dialect := range []string{"asn", "nkmedia"} {
		g := open(t, n, "Jörg", dialect, url.Values{"room": {"office of " + dialect}})
		g.joinByForm()
		for _, password := range []string{"wrong", "secret"} {
			g.until("is prompted for an account", func(stats) error {
				if !eval[bool](g, `document.getElementById("ask").open && !document.getElementById("ask-account").hidden && !document.getElementById("ask-value").value`) {
					return fmt.Errorf("the prompt is not shown")
				}
				return nil
			})
			g.run(fmt.Sprintf(`(document.getElementById("ask-user").value = "jmueller", document.getElementById("ask-value").value = %q, document.querySelector("#ask [value=ok]").click())`, password))
		}
		g.waitJoined()
	}
}
