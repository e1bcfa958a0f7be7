package main

import (
	"context"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/persist"
	"dragoman/config"
	"dragoman/e2e/driver"
	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// reportClients returns the output of "dragoman clients" with single spaces.
func reportClients(t *testing.T, n *testnode.Node, args ...string) string {
	t.Helper()
	return strings.Join(strings.Fields(want(t, exitOK, append([]string{"clients", "--url", n.Admin()}, args...)...)), " ")
}

func matchAll(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(text) {
			t.Errorf("%q does not match\n%s", p, text)
		}
	}
}

func TestClientsWithoutARoomAreInUse(t *testing.T) {
	n := testnode.Start(t, testnode.Options{Config: func(c *config.Config) { c.History.Retention = 0 }})
	h := &harClient{t: t, url: n.URL()}
	h.send("/ahoy/", "conference-protocol") // a health check
	h.send("/ahoy/?dragoman-test", "conference-protocol", `{"messageType":"CONFERENCE_JOIN_request","conferenceID":"r"}`, `{"messageType":"DANCE_request"}`)
	h.call("GET", "/livekit/", "", "")
	h.call("GET", "/spreed/robots.txt", "", "")
	h.call("GET", "/k3k/v1/rooms", "", "") // refused
	h.call("POST", "/k3k/v1/rooms?dragoman-test", "Bearer ann", `{}`)
	if report := reportClients(t, n); strings.Contains(report, " used") || strings.Contains(report, "CLIENT") {
		t.Errorf("a dialect is in use: %s", report)
	}

	h.send("/spreed/ws", "", `{"Type":"Self"}`, `{"Type":"Dance"}`, `{"Type":"jane@example.org"}`)
	h.send("/nkmedia/", "", `{"class":"core","subclass":"user","cmd":"login","tid":1,"data":{"user":"ann","password":"sesame"}}`)
	h.call("GET", "/asn/ws/client/ucserverversion", "", "")
	h.call("POST", "/k3k/v1/rooms", "Bearer ann", `{}`)
	wait(t, "the last call", func() bool { return strings.Contains(reportClients(t, n), "k3k used") })
	const lastUse = ` \S+ \S+ `
	matchAll(t, reportClients(t, n), "ahoy unused since 2", "livekit unused", "asn used"+lastUse+"0 1 ", "k3k used"+lastUse+"0 1 ",
		"nkmedia used"+lastUse+"0 0 ", "spreed Client 1"+lastUse+`0 ·{30} 0 2: \(other\), Dance$`)
	if report := reportClients(t, n, "--dialect", "asn", "--days", "366"); strings.Contains(report, "k3k") {
		t.Error(report)
	}
	want(t, exitNotFound, "clients", "--url", n.Admin(), "--dialect", "dance")
	want(t, exitUsage, "clients", "--days", "367")
}

func TestEachJoinIsOneSession(t *testing.T) {
	for _, d := range driver.Dialects() {
		t.Run(d.Name+d.Variant, func(t *testing.T) {
			n := testnode.Start(t, testnode.Options{})
			ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
			defer cancel()
			addr, path := n.Place(d.Name)
			c := d.New(driver.Options{Addr: addr, Path: path, Name: "Ann"})
			defer c.Close()
			if err := c.Join(ctx, "team", bridge.NoRole); err != nil {
				t.Fatal(err)
			}
			if err := c.Publish(ctx, bridge.Camera); err != nil {
				t.Fatal(err)
			}
			oneSession := d.Name + ` used \S+ \S+ 1 `
			matchAll(t, reportClients(t, n), oneSession)
			c.Close()
			report := reportClients(t, n)
			if matchAll(t, report, oneSession); strings.Count(report, " used") != 1 {
				t.Error(report)
			}
		})
	}
}

func TestUnsupportedNamesTheRefusedOption(t *testing.T) {
	n := testnode.Start(t, testnode.Options{})
	frames := []string{`{"class":"core","subclass":"user","cmd":"login","tid":1,"data":{"user":"ann","password":"sesame"}}`}
	for _, data := range []string{`"type":"mcu","sdp_type":"rtp"`, `"type":"publish","backend":"nkmedia_fs"`} {
		frames = append(frames, `{"class":"media","subclass":"session","cmd":"create","tid":2,"data":{`+data+`}}`)
	}
	(&harClient{t: t, url: n.URL()}).send("/nkmedia/", "", frames...)
	contains(t, want(t, exitOK, "unsupported", "--url", n.Admin()), "create with sdp_type rtp", "create with backend nkmedia_fs and type publish")
}

func TestHistoryByClient(t *testing.T) {
	start := time.Now().Add(-time.Hour)
	startNodeWithCalls(t, []history.Record{
		{ID: bridge.NewUUID(), Name: "Olga", Dialect: "ahoy", Client: "app/1.0.4", Joined: start, Until: start},
		{ID: bridge.NewUUID(), Name: "Nina", Dialect: "ahoy", Client: "app/2.0", Joined: start, Until: start},
		{ID: bridge.NewUUID(), Name: "Nina", Dialect: "asn", Client: "app/1.0", Joined: start, Until: start},
	})
	if out := want(t, exitOK, "history", "--dialect", "ahoy", "--client", "app", "--client-version", "1.0"); !strings.Contains(out, "Olga") || strings.Contains(out, "Nina") {
		t.Error(out)
	}
}

func TestHistoryHasTheTitlesOfMeetings(t *testing.T) {
	n := testnode.Start(t, testnode.Options{})
	t.Setenv("DRAGOMAN_ADMIN_URL", n.Admin())
	h := &harClient{t: t, url: n.URL()}
	event := h.call("POST", "/k3k/v1/events", "Bearer ann", `{"title":"Überblick R&D","description":"Budget","is_time_independent":true}`)
	var id persist.MeetingID
	if err := id.UnmarshalText([]byte(event.ID)); err != nil {
		t.Fatal(err)
	}
	meeting, err := n.Internals().DB.Meetings().Get(t.Context(), id, persist.AccountID{})
	if err != nil {
		t.Fatal(err)
	}
	room := meeting.Room.Spec.ID
	record := history.Record{ID: bridge.NewUUID(), Room: room, Name: "Ann", Joined: time.Now(), Until: time.Now()}
	if err := n.Internals().DB.Calls().Save(t.Context(), []history.Record{record}); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{}, {record.ID.String()}, {"--room", string(room)}, {"--room", "überblick r&d"}, {"--title", "Ü"}} {
		contains(t, want(t, exitOK, append([]string{"history"}, args...)...), "Überblick R&D")
	}
	if out := want(t, exitOK, "history", "--title", "budget"); strings.Contains(out, "Ann") {
		t.Error(out)
	}
}

// The guide's example serves two old host names, each with its own dialect.
func TestTwoOldServersOnOneNode(t *testing.T) {
	page, err := os.ReadFile(docsDir + "/migration.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "## Two old servers on one node")
	_, text, _ = strings.Cut(text, "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	_, text, _ = strings.Cut(text, "\ndialects:\n") // e2e/entries runs the other sections too
	text = "dialects:\n" + regexp.MustCompile(`(?m)^ +(assets|user_file):.*\n`).ReplaceAllString(text, "")
	flags := slices.DeleteFunc(testnode.FreePortFlags(), func(flag string) bool { return strings.HasPrefix(flag, "--dialects") })
	ports := serveProgram(t, append(flags, "--dev", "--config", write(t, "dragoman.yaml", text))...).Ports
	for host, frame := range map[string]string{"talk.example.org/ws": `{"Type":"Self"}`, "video.example.org/": `{"class":"core","cmd":"ping","tid":1}`} {
		d := websocket.Dialer{NetDial: func(network, _ string) (net.Conn, error) { return net.Dial(network, ports.HTTP) }}
		ws, _, err := d.Dial("ws://"+host, nil)
		if err != nil {
			t.Fatal(host, err)
		}
		defer ws.Close()
		ws.WriteMessage(websocket.TextMessage, []byte(frame))
	}
	wait(t, "both dialects to be in use", func() bool {
		return strings.Count(want(t, exitOK, "clients", "--url", "http://"+ports.Admin), " used") == 2
	})
}
