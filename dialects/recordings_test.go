package dialects_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/recording"
	"dragoman/dialects"
)

type deadlineRecorder struct {
	*httptest.ResponseRecorder
	deadline time.Time
}

func (d *deadlineRecorder) SetWriteDeadline(at time.Time) error {
	d.deadline = at
	return nil
}

func TestDownloadHasWriteDeadline(t *testing.T) {
	w := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
	content := struct {
		io.ReadSeeker
		io.Closer
	}{strings.NewReader("media"), http.NoBody}
	dialects.ServeRecording(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", http.NoBody), recording.File{Name: "a.ogg"}, content)
	if w.Body.String() != "media" || w.deadline.IsZero() {
		t.Errorf("sent %q with the deadline %v", w.Body, w.deadline)
	}
}
