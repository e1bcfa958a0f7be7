//go:build clients

package clients

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"

	k3k "dragoman/dialects/k3k/client"
)

// manualOpenTalk matches the labels of the frontends that do not reconnect.
var manualOpenTalk = regexp.MustCompile(`(?i)^opentalk-v?1\.[0-5](\.|$)`)

// openTalk2 returns the version of a frontend 2.x, or "" for any other client.
func (c client) openTalk2() string {
	if m := regexp.MustCompile(`(?i)^opentalk-v?(2\.\d+)`).FindStringSubmatch(c.label); m != nil {
		return m[1]
	}
	return ""
}

// resetsDevices reports whether the page turns its microphone and camera off whenever it joins again.
func (c client) resetsDevices() bool { return c.openTalk2() >= "2.7" }

func openTalkAdapter() adapter {
	return adapter{
		kind: "opentalk", dialect: "k3k", returns: true, keepsID: true, serve: serveOpenTalk,
		env: func(c client) []string {
			return []string{"DRAGOMAN_DIALECTS_K3K_ROOM_OPEN=true", "DRAGOMAN_DIALECTS_K3K_FRONTEND_VERSION=" + c.openTalk2()}
		},
		prepare: func(s *site) { s.createEvent("http://" + s.nodes[0].addr()) },
		path: func(p *page) string {
			if p.site.recorder != nil && p.number == 0 {
				p.site.createEvent(p.origin) // a replay must create the event too
			}
			return "/invite/" + p.site.values["invite"]
		},
	}
}

// createEvent replaces the site's room with that of an event. It has a password unless other clients join it.
func (s *site) createEvent(origin string) {
	if len(findClients(s.T)) == 1 {
		s.values["password"] = "sesame"
	}
	owner := k3k.REST{Base: origin + "/k3k", Token: "olivia"}
	s.must(owner.Login(s.Context(), owner.Token))
	at, err := owner.Meet(s.Context(), "Meeting", s.values["password"])
	s.must(err)
	s.room, s.values["invite"], s.values["event"] = at.Room, at.Invite, at.Event
}

// serveOpenTalk serves the single-page application, with a configuration that replaces the site's.
func serveOpenTalk(p *page, nodes http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/k3k/", nodes)
	mux.HandleFunc("/config.js", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "globalThis.config ??= opener.config") // opentalk.js sets the configuration, except in a popout
	})
	// Guests do not log in, but the page waits for the identity provider's metadata.
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"authorization_endpoint":%[1]q,"token_endpoint":%[1]q}`, p.origin+"/config.js") // any page
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		file := filepath.Join(p.dir, r.URL.Path)
		if _, err := os.Stat(file); err != nil {
			file = filepath.Join(p.dir, "index.html")
		}
		http.ServeFile(w, r, file)
	})
	return mux
}
