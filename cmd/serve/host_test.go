package serve

import (
	"context"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/persist"
	"dragoman/config"
	"dragoman/e2e/testkit"
)

// endingHost reports every room as running, as if it ended just after the lookup.
type endingHost struct{ bridge.Host }

func (endingHost) Lookup(context.Context, bridge.RoomID) (bridge.Info, error) {
	return bridge.Info{}, nil
}

func TestJoinDuringEndUsesTheStoredRoom(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		if err := s.db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: "board", Invited: true}}); err != nil {
			t.Fatal(err)
		}
		h := access.New(access.Config{Rooms: endingHost{s.rooms}, Local: s.rooms, Store: s.db, Revocations: s.db.revoked})
		_, err := h.Join(t.Context(), bridge.JoinRequest{Room: "board", Create: &bridge.Spec{}, Name: "Eve"})
		if bridge.CodeOf(err) != bridge.Unauthenticated {
			t.Errorf("joining without an invitation: %v", err)
		}
	})
}

func TestNoInviteForAStoredOpenRoom(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		if err := s.db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: "meeting"}}); err != nil {
			t.Fatal(err)
		}
		if status := s.adminRequest(t, "POST", "rooms/meeting/invites", map[string]string{}, nil); status != 400 {
			t.Errorf("status %d, want 400", status)
		}
	})
}

func TestReloadReplacesAClientsRoom(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		next := free()
		s := startWith(t, next, Options{Read: func() (config.Config, error) { return next, nil }})
		eve := join(t, ahoy(s), "board", "Eve")
		next.Rooms = []config.Room{{Name: "board", Password: "open sesame"}}
		if _, err := s.Reload(t.Context()); err != nil {
			t.Fatal(err)
		}
		if info, err := s.rooms.Lookup(t.Context(), "board"); err != nil || !info.Secured[bridge.Listener] || info.Members != 0 {
			t.Fatalf("after the reload: %+v, %v", info, err)
		}
		<-eve.Done()
	})
}

func TestClosedConfiguredRoomKeepsItsPassword(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		c := free()
		c.Rooms = []config.Room{{Name: "board", Password: "open sesame"}}
		s := start(t, c)
		if err := bridge.RunCommands(t.Context(), s.rooms, "board", "admin", bridge.CloseRoom{Reason: bridge.ByEnd}); err != nil {
			t.Fatal(err)
		}
		waitUntil(t.Context(), time.Now().Add(testkit.Timeout), func() bool {
			_, err := s.rooms.Lookup(t.Context(), "board")
			return err != nil
		})
		_, err := s.mounted.host.Join(t.Context(), bridge.JoinRequest{Room: "board", Create: &bridge.Spec{}, Name: "Eve"})
		if bridge.CodeOf(err) != bridge.Unauthenticated {
			t.Errorf("joining without the password: %v", err)
		}
		if _, err := s.mounted.host.Join(t.Context(), bridge.JoinRequest{Room: "board", Name: "Ann", Secret: "open sesame"}); err != nil {
			t.Errorf("joining with the password: %v", err)
		}
	})
}

func TestDrainClosesUnlistedRoomsAndKeepsEmptyOnes(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		c := free()
		c.Drain.Timeout, c.Drain.Spread = time.Millisecond, time.Millisecond
		c.Rooms = []config.Room{{Name: "empty"}, {Name: "private", Settings: bridge.Settings{Unlisted: true}}}
		s := start(t, c)
		ann := join(t, ahoy(s), "private", "Ann")
		s.Drain(true)
		select {
		case <-ann.Done():
		case <-time.After(testkit.Timeout):
			t.Fatal("the participant of the unlisted room is still connected")
		}
		if _, err := s.rooms.Lookup(t.Context(), "empty"); err != nil {
			t.Errorf("the empty room: %v", err)
		}
	})
}
