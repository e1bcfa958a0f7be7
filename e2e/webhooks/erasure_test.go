package webhooks

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
)

func TestErasedPersonLeavesAnonymously(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.start()
		a.join("r", "Ann")
		jane := a.join("r", "jane doe", func(r *bridge.JoinRequest) { r.User = "file:jane doe" })
		jane.publish()
		w.clearEvents()
		pass(time.Second)
		for _, r := range []*receiver{w.own, w.lk} {
			r.setResponse(func(body string, _ http.Header) int {
				if strings.Contains(body, "jane doe") {
					w.Errorf("after the erasure: %s", body)
				}
				return http.StatusOK
			})
		}
		_, _, err := w.db.Erase(w.Context(), store.Person{Users: []bridge.UserID{"file:jane doe"}})
		w.must(err)
		jane.leave()
		pass(time.Second)
		w.expectPresent("r", "Ann", "")
	})
}
