package serve

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestPendingIsOnlyForTheLocalHost(t *testing.T) {
	for from, want := range map[string]int{"192.0.2.1:1234": http.StatusForbidden, "127.0.0.1:1234": http.StatusOK} {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, PendingPath, http.NoBody)
		r.RemoteAddr = from
		if (&Server{}).servePending(w, r); w.Code != want {
			t.Errorf("from %s: got status %d, want %d", from, w.Code, want)
		}
	}
}
