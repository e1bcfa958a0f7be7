package meeting

import (
	"net/http"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
)

func TestGuestBecomesCoHostDuringAnOutage(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		w.join()
		w.server.SignIn = func(*http.Request) (bridge.Grant, error) { return bridge.Grant{Holder: "file:ben"}, nil }
		ben := w.join()
		ben.ws.Close()
		synctest.Wait()
		if ben = ben.reconnect(); !ben.Resumed || ben.Self.Moderator {
			t.Fatalf("the guest returns with %+v", ben.snapshotDoc)
		}
		ben.ws.Close()
		synctest.Wait()
		w.server.Account = func(*http.Request, bridge.RoomID) (bridge.UserID, string, bridge.Grant, error) {
			return "file:ben", "Ben", bridge.Grant{ID: "ben", Kind: bridge.GrantLink, Role: bridge.Moderator}, nil
		}
		must(t, bridge.RunCommands(t.Context(), w.Rooms, "r", bridge.AccessService, bridge.RecheckAccess{}))
		ben.reconnect().expect("", "lock", fields{"on": true})
	})
}

// A login callback caps a role with such a grant.
func TestCappedRoleIsShown(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, guest := w.join(), w.join()
		w.server.Account = func(*http.Request, bridge.RoomID) (bridge.UserID, string, bridge.Grant, error) {
			return "callback:ben", "Ben", bridge.Grant{Role: bridge.Speaker}, nil
		}
		ben := w.join()
		host.receives("member", `"capped":true`)
		host.expect("forbidden", "promote", ben.asTarget())
		host.expect("", "openBreakouts", fields{"groups": []fields{{"title": "Red", "assignments": []bridge.ParticipantID{ben.Self.ID, guest.Self.ID}}}})
		ben.receives("room", `"group":`)
		ben.expect("", "hand", fields{"on": true})
		guest.receives("member", `"capped":true`)
		if guest.Self.Capped {
			t.Error("a guest cannot be promoted")
		}
	})
}
