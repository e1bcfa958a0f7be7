package record

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"dragoman/e2e/transcript/replay"
)

// A Spreed server writes the request's host into its page, and the page opens its WebSocket there.
func TestSpreedPageNamesTheRecorder(t *testing.T) {
	const page = `<!doctype html><script>{"Host":"%s","Ssl":%v}</script><a href="%s://%[1]s/x"><a href="https://dragoman.test.example/">`
	server := replay.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", "connect-src wss://"+r.Host+"/ws")
		fmt.Fprintf(w, page, r.Host, true, "https")
	}))
	defer server.Close()
	proxy := NewTranscriber("spreed", "t").Proxy(server)
	for secure, state := range map[string]*tls.ConnectionState{"": nil, "s": {}} {
		req, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://recorder.test:9000/team", nil), httptest.NewRecorder()
		req.TLS = state
		proxy.ServeHTTP(w, req)
		if want := fmt.Sprintf(page, "recorder.test:9000", state != nil, "http"+secure); w.Body.String() != want {
			t.Errorf("got  %s\nwant %s", w.Body, want)
		}
		if got := w.Header().Get("Content-Security-Policy"); got != "connect-src ws"+secure+"://recorder.test:9000/ws" {
			t.Errorf("the policy is %s", got)
		}
	}
}

func TestTemplatesAndIconsAreNotRecorded(t *testing.T) {
	r := NewTranscriber("spreed", "t")
	for path, status := range map[string]int{
		"/static/ver=1/partials/ui.html": 200, "/static/translation/messages-de.json": 200, "/favicon.ico": 404, "/api/v1/config": 200,
	} {
		r.request(httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil), nil, &http.Response{StatusCode: status}, []byte("<div>"))
	}
	if steps := r.Script().Steps; len(steps) != 1 || steps[0].Path != "/api/v1/config" || r.HasSignalling() {
		t.Errorf("recorded %+v", steps)
	}
}
