package k3k_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k"
)

// TestLimits checks that requests beyond the limits on rooms, invites and tickets are refused and counted.
func TestLimits(t *testing.T) {
	inWorld(t, func(c *k3k.Config) { c.Limits = k3k.Limits{Rooms: 2, Invites: 2, Tickets: 3, Exceptions: 1} }, func(t *testing.T, w *world) {
		ann := w.rest("ann")
		must(t, ann.Login(t.Context(), "ann"))
		refused := func(what string, err error) {
			t.Helper()
			if got := codeOf(err); got != "too_many_requests" {
				t.Errorf("%s: got code %q (%v), want too_many_requests", what, got, err)
			}
		}
		at, err := ann.Meet(t.Context(), "One", "")
		must(t, err)
		must(t, ann.Do(t.Context(), "POST", "/rooms", struct{}{}, nil))
		_, err = ann.Meet(t.Context(), "Three", "")
		refused("a third event", err)
		refused("a third room", ann.Do(t.Context(), "POST", "/rooms", struct{}{}, nil))
		must(t, ann.Do(t.Context(), "POST", "/rooms/"+at.Room+"/invites", struct{}{}, nil))
		refused("a third invitation", ann.Do(t.Context(), "POST", "/rooms/"+at.Room+"/invites", struct{}{}, nil))
		for range 3 {
			_, err := ann.Start(t.Context(), at.Room, "")
			must(t, err)
		}
		_, err = ann.Start(t.Context(), at.Room, "")
		refused("a fourth ticket", err)
		must(t, ann.Do(t.Context(), "DELETE", "/rooms/"+at.Room+"/invites/"+at.Invite, nil, nil))
		if n := w.Env.Counts.Refused.Load(); n != 4 {
			t.Errorf("counted %d refusals, want 4", n)
		}
	})
}

// TestNamedRoomEmptyTimeout checks that an empty named room survives a page reload by default, and that a
// configured empty_timeout applies to it.
func TestNamedRoomEmptyTimeout(t *testing.T) {
	for set, want := range map[time.Duration]time.Duration{0: bridge.DefaultEmptyTimeout, 20 * time.Second: 20 * time.Second} {
		inWorld(t, func(c *k3k.Config) {
			if set > 0 {
				c.Room.EmptyTimeout = set
			}
		}, func(t *testing.T, w *world) {
			_, err := w.rest("").Named(t.Context(), "lobby")
			must(t, err)
			must(t, w.Join(bridge.JoinRequest{Room: "lobby"}).Leave(t.Context(), bridge.ByWish))
			time.Sleep(want - time.Second) // synctest
			if _, err := w.Rooms.Lookup(t.Context(), "lobby"); err != nil {
				t.Errorf("empty_timeout %s: the room ended before %s: %v", set, want, err)
			}
			time.Sleep(2 * time.Second) // synctest
			if _, err := w.Rooms.Lookup(t.Context(), "lobby"); bridge.CodeOf(err) != bridge.NotFound {
				t.Errorf("empty_timeout %s: the room still exists after %s: %v", set, want, err)
			}
		})
	}
}
