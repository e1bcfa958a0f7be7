package serve

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/ahoy/client"
	spreed "dragoman/dialects/spreed/client"
)

// closedSite is a node whose Spreed clients need an access code or, if that is empty, an account.
type closedSite struct {
	*Server
	t    *testing.T
	code string
}

// startClosedSite starts a site that the operator has opened with "create: true" for the other dialects.
func startClosedSite(t *testing.T, code string, settings object, others ...string) closedSite {
	var enabled []config.Dialect
	for _, name := range others {
		enabled = append(enabled, config.Dialect{Name: name, Enabled: true, Settings: object{"create": true}})
	}
	return startClosedSiteWith(t, code, settings, enabled)
}

func startClosedSiteWith(t *testing.T, code string, settings object, others []config.Dialect) closedSite {
	settings["ignore_room_case"], settings["global_room"], settings["type"] = true, "everyone", "Room"
	if code != "" {
		settings["codes"] = []any{code}
	} else {
		settings["users"] = object{"enabled": true, "secret": "the shared secret", "authorize_room_join": true, "public_rooms": "^(fair|lobby)$"}
	}
	enabled := append([]config.Dialect{{Name: "spreed", Enabled: true, Settings: settings}}, others...)
	return closedSite{startWithDialects(t, enabled...), t, code}
}

func onClosedSites(t *testing.T, test func(t *testing.T, code string)) {
	for name, code := range map[string]string{"codes": "sesame", "accounts": ""} {
		t.Run(name, func(t *testing.T) { runVirtual(t, func(t *testing.T) { test(t, code) }) })
	}
}

func (s closedSite) dialSpreed() *spreed.Client {
	c, err := spreed.Dial(s.t.Context(), spreed.Config{URL: "ws://" + s.Ports().HTTP + "/spreed/ws", Dialer: dialerOf(s.t)})
	noError(s.t, err)
	s.t.Cleanup(c.Close)
	return c
}

func (s closedSite) logIn(c *spreed.Client) {
	t := s.t
	self, err := c.Self(t.Context())
	noError(t, err)
	body := fmt.Sprintf(`{"id":%q,"sid":%q,"useridcombo":"4102444800:bob","secret":"f5rS62MhNdb/KXnOteZTAnf4eprnkpVyMEw0mQXlhS8="}`, self.ID, self.Sid)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPatch, "http://"+s.Ports().HTTP+"/spreed/api/v1/sessions/"+self.ID+"/", strings.NewReader(body))
	noError(t, err)
	r.Header.Set("Content-Type", "application/json")
	resp, err := httpOf(t).Do(r)
	noError(t, err)
	defer resp.Body.Close()
	var login struct{ Nonce string }
	noError(t, json.NewDecoder(resp.Body).Decode(&login))
	const request = `{"Type":"Authentication","Authentication":{"Type":"Authentication","Authentication":{"Userid":"bob","Nonce":%q}}}`
	noError(t, c.SendRaw(t.Context(), fmt.Appendf(nil, request, login.Nonce)))
}

// joinUser joins a room with a Spreed client that has the site's credential.
func (s closedSite) joinUser(room, pin string) *spreed.Client {
	s.t.Helper()
	c := s.dialSpreed()
	if s.code == "" {
		s.logIn(c)
	}
	noError(s.t, c.Join(s.t.Context(), "entrance", s.code))
	noError(s.t, c.Join(s.t.Context(), room, pin))
	return c
}

func (s closedSite) expectNotices(c *spreed.Client, want int) {
	s.t.Helper()
	_, err := c.Users(s.t.Context())
	noError(s.t, err)
	synctest.Wait()
	log, err := c.Log(s.t.Context())
	noError(s.t, err)
	log = slices.DeleteFunc(log, func(e spreed.Entry) bool { return !strings.HasPrefix(e.Text, "Visitors without an account") })
	if len(log) != want {
		s.t.Errorf("%d notices of an open room, want %d", len(log), want)
	}
}

func (s closedSite) expectRefusal(room, password string) {
	s.t.Helper()
	cfg := client.Config{URL: "ws://" + s.Ports().HTTP + "/ahoy/", Dialer: dialerOf(s.t)}
	if c, err := client.Join(s.t.Context(), cfg, client.Ticket{Room: room, Name: "Eve", Password: password}); err == nil {
		c.Close()
		s.t.Errorf("a stranger has entered %q with the password %q", room, password)
	}
}

func TestStrangerComesFirstOnClosedSite(t *testing.T) {
	for name, create := range map[string]func(s closedSite, room string){
		"lobby": func(s closedSite, room string) {
			expectPageJoin(s.t, s.Ports().HTTP, "unauthenticated", object{"room": room, "create": true})
		},
		"ahoy": func(s closedSite, room string) {
			cfg := client.Config{URL: "ws://" + s.Ports().HTTP + "/ahoy/", Dialer: dialerOf(s.t)}
			_, err := client.Create(s.t.Context(), cfg, client.Conference{ID: room, ModeratorPassword: "mine"})
			noError(s.t, err)
		},
		"k3k": func(s closedSite, room string) {
			s.expectPost(s.t, http.StatusOK, "/k3k/v1/names", "", "application/json", fmt.Sprintf(`{"name":%q,"password":"mine"}`, room))
		},
		"spreed": func(s closedSite, room string) {
			if s.dialSpreed().Join(s.t.Context(), room, "") == nil {
				s.t.Errorf("a guest has entered %q", room)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			onClosedSites(t, func(t *testing.T, code string) {
				for _, room := range []struct{ id, inSpreed string }{{frontPage, ""}, {"everyone", "everyone"}, {"EveryOne", "EveryOne"}} {
					s := startClosedSite(t, code, object{}, "ahoy", "k3k")
					create(s, room.id)
					anna := s.joinUser(room.inSpreed, "")
					s.expectRefusal(room.id, "")
					s.expectRefusal(room.id, "mine")
					s.expectNotices(anna, 0)
					noError(t, anna.Lock(t.Context(), "1234"))
					noError(t, anna.Lock(t.Context(), ""))
				}
			})
		})
	}
}

func TestCodeHolderComesFirstOnClosedSite(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startClosedSite(t, "sesame", object{}, "ahoy")
		expectPageJoin(t, s.Ports().HTTP, "guest", object{"room": "everyone", "create": true, "password": "sesame"})
		s.joinUser("", "1234")
		s.expectRefusal(frontPage, "sesame")
		expectPageJoin(t, s.Ports().HTTP, "guest", object{"room": frontPage, "password": "1234"})
	})
}

func TestOperatorsRoomsOnClosedSite(t *testing.T) {
	onClosedSites(t, func(t *testing.T, code string) {
		s := startClosedSite(t, code, object{"default_room": "open"}, "ahoy")
		at := s.Ports().HTTP
		expectPageJoin(t, at, "guest", object{"room": "open", "create": true})
		s.expectNotices(s.joinUser("", ""), 1)
		s.expectNotices(s.joinUser("closed", "password"), 0)

		var invite struct{ Code string }
		s.expectAdmin(t, 201, "POST", "rooms/everyone/invites", object{"valid_for": "1h"}, &invite)
		expectPageJoin(t, at, "guest", object{"room": "everyone", "create": true, "password": invite.Code})
	})
}

func TestGuestsRoomOnClosedSite(t *testing.T) {
	onClosedSites(t, func(t *testing.T, code string) {
		s := startClosedSite(t, code, object{}, "ahoy")
		join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "Team", "Eve")
		anna := s.joinUser("Team", "")
		s.expectNotices(anna, 1)
		noError(t, anna.Join(t.Context(), "Team", ""))
		noError(t, anna.Lock(t.Context(), "1234"))
		s.expectNotices(anna, 1)
		noError(t, bridge.RunCommands(t.Context(), s.access, "team", "admin", bridge.SetSecrets{}))
		s.expectNotices(anna, 2)
	})
}

func TestClosedSiteWithOnlySpreed(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startClosedSite(t, "", object{})
		s.expectNotices(s.joinUser("open", ""), 0)
		s.expectNotices(s.joinUser("fair", ""), 1)
		guest := s.dialSpreed()
		noError(t, guest.Join(t.Context(), "fair", ""))
		s.expectNotices(guest, 0)

		s.joinUser("", "")
		var link admin.Link
		s.expectAdmin(t, 201, "POST", "rooms/"+frontPage+"/links", admin.LinkRequest{}, &link)
		expectPageJoin(t, s.Ports().HTTP, "guest", object{"room": frontPage, "password": link.Key})
	})
}

func TestSpreedsSecretNamesAreNotListed(t *testing.T) {
	onClosedSites(t, func(t *testing.T, code string) {
		s := startClosedSite(t, code, object{}, "ahoy")
		var generated struct{ Name string }
		noError(t, json.Unmarshal(s.expectPost(t, http.StatusOK, "/spreed/api/v1/rooms", "", "application/json", "{}"), &generated))
		for _, room := range []string{generated.Name, "x0Yb18Kq9aZ", "everyone", "team"} {
			s.joinUser(room, "")
		}
		join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "engineering", "Eve")
		rooms, err := dialects.NewDirectory(s.access).ListForClients(t.Context())
		noError(t, err)
		var names []bridge.RoomID
		for _, room := range rooms {
			names = append(names, room.ID)
		}
		if want := []bridge.RoomID{"closed", "engineering", "entrance", "equals", "open", "team"}; !slices.Equal(names, want) {
			t.Errorf("clients can list %v, want %v", names, want)
		}
	})
}
