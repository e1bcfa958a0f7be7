package serve

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"dragoman/config"
	"dragoman/dialects/lobby"
)

// A k3k client that opens a link sends its API requests to controller.HOST.
func TestLinksOfTheCardLeadToTheServer(t *testing.T) {
	c := free()
	c.Dialects = []config.Dialect{{Name: "k3k", Enabled: true, Listen: "127.0.0.1:0"}}
	s := start(t, c)
	_, text := get(t, "http://"+s.Ports().HTTP+"/lobby/card.json?room=demo")
	var card struct {
		JoinMethods []lobby.JoinMethod `json:"ways"`
	}
	if err := json.Unmarshal([]byte(text), &card); err != nil {
		t.Fatal(err)
	}
	links := 0
	for _, w := range card.JoinMethods {
		u, err := url.Parse(w.URL)
		if err != nil {
			t.Fatal(err)
		}
		code, isLink := strings.CutPrefix(u.Path, "/invite/")
		if !isLink {
			continue
		}
		links++
		q, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://127.0.0.1:"+u.Port()+"/v1/invite/verify", strings.NewReader(`{"invite_code":"`+code+`"}`))
		if err != nil {
			t.Fatal(err)
		}
		q.Host = "controller." + u.Host
		q.Header.Set("Content-Type", "application/json")
		r, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		if r.Header.Get("X-Request-Id") == "" { // every k3k response has this header
			t.Errorf("%s (%s): the response is not from the k3k dialect: %s", w.URL, w.How, r.Status)
		}
	}
	if links != 2 {
		t.Errorf("%d links: %s", links, text)
	}
}
