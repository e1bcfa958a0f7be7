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

func TestDownloadsKeepTheirNames(t *testing.T) {
	for name, want := range map[string]string{
		"team.ogg":          `attachment; filename=team.ogg`,
		"50%20off.ogg":      `attachment; filename=50%20off.ogg; filename*=utf-8''50%2520off.ogg`,
		"=?utf-8?q?a?= +.a": `attachment; filename="=?utf-8?q?a?= +.a"; filename*=utf-8''%3D%3Futf-8%3Fq%3Fa%3F%3D%20%2B.a`,
		"é%.ogg":            `attachment; filename*=utf-8''%C3%A9%25.ogg`,
	} {
		if got := dialects.FormatAttachment(name); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
