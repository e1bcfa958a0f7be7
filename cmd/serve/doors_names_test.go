package serve

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/config"
	"dragoman/dialects"
)

// foldingConfig configures a site with ignore_room_case and the LiveKit dialect's open_rooms.
func foldingConfig(openRooms ...any) config.Config {
	c := free()
	c.Dialects = append(withDefaults("ahoy", "k3k", "asn", "nkmedia"),
		config.Dialect{Name: "spreed", Enabled: true, Settings: object{"ignore_room_case": true, "default_room": "Main", "global_room": "Everyone"}},
		config.Dialect{Name: "livekit", Enabled: true, Settings: object{"open_rooms": openRooms}})
	return c
}

func startFoldingSite(t *testing.T, openRooms ...any) closedSite {
	return closedSite{Server: start(t, foldingConfig(openRooms...)), t: t}
}

func forEachDoor(t *testing.T, test func(t *testing.T, enter door)) {
	for name, enter := range doors() {
		t.Run(name, func(t *testing.T) { runVirtual(t, func(t *testing.T) { test(t, enter) }) })
	}
}

func TestConfiguredNamesKeepTheirCapitals(t *testing.T) {
	forEachDoor(t, func(t *testing.T, enter door) {
		s := startFoldingSite(t, "Support", "Team-*", "*-EU", "ops-*")
		for _, name := range []string{"support", "Support", "SUPPORT", "main", "everyone", "Team-Red", "Sales-EU", "ops-Red", "Other"} {
			noError(t, enter(s, name, ""))
		}
		s.openSpreed("", "")
		s.expectRooms("Everyone", "Main", "Sales-EU", "Support", "Team-Red", "ops-red", "other")
	})
}

func TestPatternWithCapitalsIsNoSecondDoor(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startFoldingSite(t, "Team-*")
		s.openSpreed("team-red", "1234")
		noError(t, joinByLobby(s, "Team-Red", "1234"))
		s.expectRooms("team-red")

		s.openSpreed("Team-Blue", "1234")
		if joinByLobby(s, "team-blue", "") == nil {
			t.Error("another spelling admits without the PIN")
		}
		s.openSpreed("Team-blue", "1234")
		s.expectRooms("Team-Blue", "team-red")
	})
}

func TestYoungerRoomInLowerCaseDivertsNoUser(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startFoldingSite(t, "support-*")
		noError(t, s.access.Create(t.Context(), bridge.Spec{ID: "support-Berlin", Realm: bridge.TokenRealm}))
		s.openSpreed("support-Berlin", "")
		time.Sleep(time.Second) // virtual time
		noError(t, joinByLobby(s, "support-berlin", ""))
		s.openSpreed("support-Berlin", "")
		s.expectMembers("support-Berlin", 2)
	})
}

func TestFederatedNamesKeepTheirCapitalsAfterAReload(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		c, west := foldingConfig(), livekit.DefaultSettings()
		west.Name, west.URL, west.Key, west.Secret = "west", "ws://127.0.0.1:1", "key", "a secret of enough length"
		west.Rooms, west.OpenRooms = []string{"Support", "Team-*"}, []string{"Sales"}
		next := c
		next.LiveKit = []livekit.Settings{west}
		s := startWith(t, c, Options{Read: func() (config.Config, error) { return next, nil }})
		_, err := s.Reload(t.Context())
		noError(t, err)
		for typed, want := range map[bridge.RoomID]bridge.RoomID{"support": "Support", "Team-Red": "Team-Red", "SALES": "Sales", "Other": "other"} {
			if got, err := s.mounted.routes[0].Env.ResolveName(t.Context(), typed); got != want {
				t.Errorf("%s leads to %q, want %q: %v", typed, got, want, err)
			}
		}
	})
}

func TestApplicationsRoomYields(t *testing.T) {
	forEachDoor(t, func(t *testing.T, enter door) {
		s := startFoldingSite(t)
		s.openSpreed("Sales", "1234")
		noError(t, s.access.Create(t.Context(), bridge.Spec{ID: "Sales", Realm: bridge.TokenRealm, Invited: true})) // as a token does
		noError(t, enter(s, "Sales", "1234"))
		s.openSpreed("Sales", "1234")
		s.expectMembers("Sales", 0)

		noError(t, s.access.Create(t.Context(), bridge.Spec{ID: "Ops", Realm: bridge.TokenRealm}))
		noError(t, enter(s, "Ops", ""))
		s.expectRooms("Ops", "Sales", "sales")
	})
}

func TestTemporaryRoomHasOneDoor(t *testing.T) {
	forEachDoor(t, func(t *testing.T, enter door) {
		s := startFoldingSite(t)
		s.expectAdmin(t, 201, "POST", "rooms", object{"id": "Board", "unlisted": true, "password": "secret"}, nil)
		if enter(s, "board", "") == nil {
			t.Error("another spelling admits without the password")
		}
		noError(t, enter(s, "BOARD", "secret"))
		s.expectRooms("Board")

		s.expectAdmin(t, 204, "DELETE", "rooms/Board", nil, nil)
		synctest.Wait()
		noError(t, enter(s, "Board", ""))
		s.expectRooms("board")
	})
}

func TestOldRandomNamesAreJudgedAsTyped(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startFoldingSite(t)
		for name, enter := range map[string]door{"xK9mQ2vBnRt": joinByLobby, "pLw7ZtGhq3N": joinByAhoy, "Hq4RtzWbXkc": joinByK3k, "zT7kWqXbPnm": joinByASN} {
			noError(t, enter(s, name, ""))
		}
		noError(t, joinByLobby(s, "DevOpsGuild", ""))
		rooms, err := dialects.NewDirectory(s.access).ListForClients(t.Context())
		if err != nil || len(rooms) != 1 || rooms[0].ID != "devopsguild" {
			t.Errorf("clients can list %d rooms, want only devopsguild: %v", len(rooms), err)
		}

		resp, err := httpOf(t).Get("http://" + s.Ports().HTTP + "/lobby/card.json?room=bN4xRtQwZkc")
		noError(t, err)
		defer resp.Body.Close()
		var card json.RawMessage
		noError(t, json.NewDecoder(resp.Body).Decode(&card))
		if strings.Contains(string(card), "bn4xrtqwzkc") {
			t.Errorf("the card's links have lost the capitals: %s", card)
		}
	})
}

func TestOpenerOfACommonRoomGainsNothing(t *testing.T) {
	forEachDoor(t, func(t *testing.T, enter door) {
		s := startFoldingSite(t)
		for room, spreedName := range map[bridge.RoomID]string{"Main": "", "Everyone": "Everyone"} {
			noError(t, enter(s, string(room), ""))
			s.openSpreed(spreedName, "")
			synctest.Wait()
			at, err := bridge.ReadRoom(t.Context(), s.access, room, "test")
			noError(t, err)
			for _, p := range at.Participants {
				if p.Role != bridge.Speaker {
					t.Errorf("a client of %s is a %v in %s", p.Dialect, p.Role, room)
				}
			}
		}
	})
}

func TestPageReconnectsToARoomThatYields(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startFoldingSite(t)
		noError(t, s.access.Create(t.Context(), bridge.Spec{ID: "Ops", Realm: bridge.TokenRealm}))
		q := lobbyJoin("Ops", "")
		frames, err := s.joinLobby(q)
		noError(t, err)
		s.openSpreed("ops", "")
		q["again"], q["receipt"] = true, frames["receipt"]
		_, err = s.joinLobby(q)
		noError(t, err)
		s.expectMembers("ops", 1)
	})
}

func TestOpenerOfACommonRoomExcludesNoGuests(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startFoldingSite(t)
		for _, room := range []bridge.RoomID{"Main", "other"} { // as NkMEDIA does outside development mode
			noError(t, s.access.Create(t.Context(), bridge.Spec{ID: room, Creator: bridge.Creator{User: "file:ann"}, Users: true}))
		}
		s.openSpreed("", "")
		if s.dialSpreed().Join(t.Context(), "other", "") == nil {
			t.Error("a guest has entered a conference of accounts")
		}
	})
}
