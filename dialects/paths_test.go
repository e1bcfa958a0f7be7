package dialects_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"dragoman/dialects"
)

// pathed is a dialect whose clients use a hard-coded path.
type pathed struct{ dialects.Dialect }

func (pathed) Name() string           { return "pathed" }
func (pathed) Subprotocols() []string { return nil }
func (pathed) Paths() []string        { return []string{"/own/ws"} }

func (pathed) Mount(mux *http.ServeMux, _ dialects.Env) error {
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, dialects.Base(r)+" "+r.URL.Path) })
	return nil
}

// On the shared listener, only a WebSocket upgrade for the exact fixed path reaches the dialect.
func TestPaths(t *testing.T) {
	r, err := dialects.NewRouter([]dialects.Route{{Dialect: pathed{}}}, http.NotFoundHandler())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		path, upgrade, want string
	}{
		{"/own/ws", "websocket", "/ /own/ws"},
		{"/pathed/own/ws", "websocket", "/pathed/ /own/ws"},
		{"/own/ws", "", "404 page not found\n"},
		{"/own/ws/more", "websocket", "404 page not found\n"},
	} {
		q, w := httptest.NewRequest(http.MethodGet, c.path, nil), httptest.NewRecorder()
		if c.upgrade != "" {
			q.Header.Set("Connection", "Upgrade")
			q.Header.Set("Upgrade", c.upgrade)
		}
		if r.ServeHTTP(w, q); w.Body.String() != c.want {
			t.Errorf("%s (%s): %q, want %q", c.path, c.upgrade, w.Body.String(), c.want)
		}
	}
}
