package replay

import (
	"net/http"
	"sync/atomic"
	"testing"
)

func TestWrongPasswordIsTriedOnce(t *testing.T) {
	for status, want := range map[int]int32{http.StatusUnauthorized: 2, http.StatusServiceUnavailable: 3} {
		var attempts atomic.Int32
		world := Handler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			attempts.Add(1)
			w.WriteHeader(status)
		}))
		defer world.Close()
		var logins Logins
		for _, account := range []string{"olivia", "olivia", "ben"} {
			var file trial
			file.world, file.Logins = world, &logins
			if _, err := file.signIn(t.Context(), account, "wrong"); err == nil {
				t.Errorf("status %d: %s has signed in", status, account)
			}
		}
		if got := attempts.Load(); got != want {
			t.Errorf("status %d: got %d attempts, want %d", status, got, want)
		}
	}
}
