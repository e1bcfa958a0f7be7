package admin

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/access"
	"dragoman/bridge/gate"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

type deadlineRecorder struct{ *httptest.ResponseRecorder }

func (deadlineRecorder) SetWriteDeadline(time.Time) error { return nil }

func TestOutageDoesNotCloseStoppedRooms(t *testing.T) {
	n := start(t, nil)
	db, err := store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: "0123456789abcdef0123456789abcdef"})
	if err != nil {
		t.Fatal(err)
	}
	revocations := gate.NewRevocations(func() gate.TicketStore { return db.Tickets() }, slog.New(slog.DiscardHandler))
	host := access.New(access.Config{Rooms: n.rooms, Local: n.rooms, Store: db, Revocations: revocations})
	reportsClosed := func() bool {
		w := deadlineRecorder{httptest.NewRecorder()}
		s := &stream{dialect: &Dialect{cfg: Config{Access: host}}, w: w, ctl: http.NewResponseController(w)}
		s.polled = map[string]Room{"kept": {ID: "kept", Stopped: true}}
		if err := s.reportPolled(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		return strings.Contains(w.Body.String(), "no longer exists")
	}
	if !reportsClosed() {
		t.Error("a deleted room was not reported as closed")
	}
	db.Close()
	if reportsClosed() {
		t.Error("the room was reported as closed during the outage")
	}
}
