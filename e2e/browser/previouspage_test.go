//go:build long && !race

package browser

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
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

// TestPagesOfTwoReleases lets this page and that of the previous release meet on a node of either, as during an upgrade.
func TestPagesOfTwoReleases(t *testing.T) {
	current, previous := node.Start(t, node.Options{}).Ports().HTTP, serveRoom(t, previousRelease)
	for name, server := range map[string]string{"current": current, "previous": previous} {
		t.Run(name, func(t *testing.T) {
			const query = "/?view=meeting&room=class&audio=0&video=0&name="
			host := openLink(t, &chromium, mixReleases(t, current, server)+query+"Ann", "Ann", "lobby")
			host.presses("#create", "")
			host.presses("#show-people", "")
			host.togglesWaitingRoom()
			old := openLink(t, &chromium, mixReleases(t, previous, server)+query+"Gus", "Gus", "lobby").submitsForm()
			host.opensDoor()
			host.shows("#tell-waiting", "")
			host.admits()
			for _, topic := range []string{"Lunch?", "Dinner?"} {
				host.startsPoll(topic, "Soup\nSalad")
				old.presses("#show-poll", "")
				old.shows("#poll-topic", topic)
				old.presses("#poll button", "Salad")
				host.shows("#poll-turnout", "1 vote")
				host.presses("#stop-poll", "")
				old.shows("#poll-results article:nth-child(1)", topic)
				old.shows("#poll-results article:nth-child(1) li:nth-child(2)", "100%")
			}
			host.shows("#poll-results article:nth-child(2)", "Lunch?")
			host.presses("#show-chat", "")
			host.presses("#no-chat", "")
			old.shows("#status", "The chat is disabled")
			host.shows("#no-chat[aria-pressed=true]", "")
			host.waitFor(`!document.getElementById("text").readOnly`)
		})
	}
}

// A page imports a dialect's client when its user joins. After an upgrade, that client must link to the page's old modules.
func TestPreviousPageLoadsTheCurrentClients(t *testing.T) {
	var target atomic.Pointer[url.URL]
	target.Store(&url.URL{Scheme: "http", Host: serveRoom(t, previousRelease)})
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target.Load()) }})
	t.Cleanup(proxy.Close)
	g := openLink(t, &chromium, proxy.URL+"/?view=meeting&audio=0&video=0", "Gus", "lobby")
	g.waitFor(`document.querySelector("#entrance:not(.loading)")`)
	target.Store(&url.URL{Scheme: "http", Host: node.Start(t, node.Options{}).Ports().HTTP})
	for _, dialect := range []string{"ahoy", "asn", "k3k", "livekit", "nkmedia", "spreed"} {
		if failure := eval[string](g, `import("/lobby/`+dialect+`.js" + new URL(document.querySelector("script[src]").src).search).then(() => "", String)`); failure != "" {
			t.Errorf("%s: %s", dialect, failure)
		}
	}
}
