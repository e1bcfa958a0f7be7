package livekit_test

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

func TestDefaultScope(t *testing.T) {
	for name, c := range map[string]struct {
		dev     bool
		change  func(*dialect.Config)
		inScope bool
	}{
		"production":  {},
		"open_rooms":  {change: func(c *dialect.Config) { c.OpenRooms = []string{"r"} }, inScope: true},
		"turned off":  {change: func(c *dialect.Config) { c.OwnRoomsOnly = false }, inScope: true},
		"development": {dev: true, inScope: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log strings.Builder
				w := &world{dialecttest.New(t, dialecttest.Options{})}
				w.Env.Dev, w.Env.Log = c.dev, slog.New(slog.NewTextHandler(&log, nil))
				w.Env.Config = dialecttest.Section(c.change, func(c *dialect.Config) { c.Keys = []dialect.Key{{Key: "devkey", Secret: "secret"}} })
				w.Open(dialect.New())
				defer w.Close()
				if err := w.Rooms.Create(t.Context(), bridge.Spec{ID: "r", Keep: true, Realm: bridge.OperatorRealm}); err != nil {
					t.Fatal(err)
				}
				for _, path := range []string{"/rtc/validate", "/twirp/livekit.RoomService/DeleteRoom"} {
					log.Reset()
					status, text := w.postAsApplication(path, `{"room": "r"}`)
					synctest.Wait()
					if (status == http.StatusOK) != c.inScope || strings.Contains(log.String(), "own_rooms_only") == c.inScope {
						t.Errorf("%s: %d %s; the log has: %s", path, status, text, &log)
					}
				}
			})
		})
	}
}
