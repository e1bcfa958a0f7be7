package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestHeldRecordsAreReported(t *testing.T) {
	for held, want := range map[int]string{0: "[]", 3: "copied: 3"} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintln(w, "dragoman_store_held_records", held)
		}))
		contains(t, fmt.Sprint(checkHeld(t.Context(), &checkup{running: true, admin: node.URL})), want)
		node.Close()
	}
}
