package tap

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dragoman/dialects"
)

func TestLoginBetweenGreetingAndJoin(t *testing.T) {
	own, other, c := strings.Repeat("a", 43), strings.Repeat("b", 43), &conn{}
	login := func(id string) event {
		return event{kind: requested, exchange: &exchange{request: httptest.NewRequest(http.MethodPatch, "/"+id, nil), response: &http.Response{}}}
	}
	var paths string
	f := newRoomFilter("team", 1<<20, func(e event) error {
		if e.kind == requested {
			paths += e.exchange.request.URL.Path
		}
		return nil
	})
	greeting := event{kind: framed, conn: c, dir: dialects.Out, frame: dialects.Frame{Data: []byte(own)}}
	for _, e := range []event{greeting, login(own), login(other), {kind: joining, conn: c}} {
		if err := f.handleEvent(e); err != nil {
			t.Fatal(err)
		}
	}
	if paths != "/"+own {
		t.Errorf("recorded %q, want only the client's own login", paths)
	}
}
