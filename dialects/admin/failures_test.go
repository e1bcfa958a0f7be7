package admin

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
)

// unreadableTaps has recordings whose files fail after their first line.
type unreadableTaps struct{ Taps }

func (unreadableTaps) Open(string) (io.ReadCloser, error) {
	return io.NopCloser(io.MultiReader(strings.NewReader("{}\n"), iotest.ErrReader(errors.New("disk failure")))), nil
}

func TestTruncatedDownloadFails(t *testing.T) {
	n := start(t, func(c *Config) { c.Taps = unreadableTaps{} })
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.URL+"/api/v1/transcripts/x.jsonl", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+full)
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if body, err := io.ReadAll(res.Body); err == nil {
		t.Errorf("the download ends without an error after %q", body)
	}
}

func TestEventStreamThatCannotStartFails(t *testing.T) {
	n, w := start(t, func(c *Config) { c.Keys, c.Open = nil, true }), httptest.NewRecorder() // it has no write deadline
	n.Config.Handler.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/api/v1/events", nil))
	if w.Code != http.StatusInternalServerError {
		t.Errorf("status %d, want 500", w.Code)
	}
}

func TestLargeBodyNamesTheLimit(t *testing.T) {
	n, padding := start(t, func(*Config) {}), strings.Repeat(" ", maxBody)
	for _, body := range []string{`{"id": "` + padding + `"}`, `{"id": "a"}` + padding} {
		if status, text := n.do("POST", "/api/v1/rooms", full, body); status != 400 || !strings.Contains(text, "larger than 64 KiB") {
			t.Errorf("%d %s", status, text)
		}
	}
}
