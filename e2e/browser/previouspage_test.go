//go:build long && !race

package browser

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"dragoman/e2e/node"
)

// mixReleases returns the URL of a proxy that takes the page's files from one node, and the meeting from another.
func mixReleases(t *testing.T, files, meeting string) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		target := &url.URL{Scheme: "http", Host: files}
		if r.URL.Path == "/lobby/meeting" || strings.HasSuffix(r.URL.Path, ".json") {
			target.Host = meeting
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// TestPagesOfTwoReleases lets this page and that of 0.6.0 meet on a node of either release, as during an upgrade.
func TestPagesOfTwoReleases(t *testing.T) {
	current, previous := node.Start(t, node.Options{}).Ports().HTTP, serveRoom(t, "../../bin/dragoman-efcbbfb")
	for name, server := range map[string]string{"current": current, "previous": previous} {
		t.Run(name, func(t *testing.T) {
			const query = "/?view=meeting&room=class&audio=0&video=0&name="
			host := openLink(t, &chromium, mixReleases(t, current, server)+query+"Ann", "Ann", "lobby")
			host.presses("#create", "")
			host.presses("#show-people", "")
			host.togglesWaitingRoom()
			old := openLink(t, &chromium, mixReleases(t, previous, server)+query+"Gus", "Gus", "lobby").submitsForm()
			host.opensDoor()
			if offered := eval[bool](host, "!!"+visibleWith("#tell-waiting", "")); offered != (server == current) {
				t.Errorf("a message to the waiting room is offered: %t", offered)
			}
			host.admits()
			for _, topic := range []string{"Lunch?", "Dinner?"} {
				host.startsPoll(topic, "Soup\nSalad")
				old.shows("#poll-topic", topic)
				old.presses("#poll label", "Salad")
				old.presses("#poll-vote", "")
				host.shows("#poll-turnout", "1 vote")
				host.presses("#stop-poll", "")
				old.shows("#poll label:nth-child(2)", "100%")
			}
			host.shows("#poll-results article:nth-child(2)", "Lunch?")
			host.presses("#show-chat", "")
			host.presses("#no-chat", "")
			old.shows("#status", "switched off")
			host.shows("#no-chat[aria-pressed=true]", "")
			if writes := eval[bool](host, `!document.getElementById("text").readOnly`); writes != (server == current) {
				t.Errorf("the moderator can write: %t", writes)
			}
		})
	}
}
