package admin

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"dragoman/bridge"
)

func TestStreamMarksOnlyKeptRoomsAsDeletable(t *testing.T) {
	onLargeSite(t, func(s *largeSite) {
		// The stream watches the occupied rooms, but not the last two.
		for i := range MaxWatched {
			s.join(courseName(i), "Ann")
		}
		isConfigured := func(id bridge.RoomID) bool {
			return string(id) == courseName(0) || string(id) == courseName(MaxWatched+1)
		}
		s.dialect.cfg.IsConfigured = isConfigured
		s.dialect.cfg.ConfiguredRooms = func() (uint64, func() []bridge.Info) {
			return 1, func() []bridge.Info {
				all, _ := s.rooms.List(s.ctx)
				return slices.DeleteFunc(all, func(room bridge.Info) bool { return !isConfigured(room.ID) })
			}
		}
		events := s.poll(MaxWatched + 2)
		for range MaxWatched + 2 {
			if room := events.until("room").Is; room.Deletable == isConfigured(bridge.RoomID(room.ID)) {
				s.t.Errorf("room %s: deletable is %t", room.ID, room.Deletable)
			}
		}
	})
}

func TestDeleteRoomParsesStrict(t *testing.T) {
	d := start(t, func(c *Config) { c.IsConfigured = func(bridge.RoomID) bool { return true } }).dialect
	for value, want := range map[string]bridge.Code{"True": bridge.Exists, "1": bridge.Exists, "yes": bridge.BadRequest, "false": bridge.NotFound} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodDelete, "/api/v1/rooms/hall?strict="+value, nil)
		r.SetPathValue("room", "hall")
		if err := d.deleteRoom(httptest.NewRecorder(), r); bridge.CodeOf(err) != want {
			t.Errorf("strict=%s: got %v, want %v", value, err, want)
		}
	}
}
