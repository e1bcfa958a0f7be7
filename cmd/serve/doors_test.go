package serve

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	ahoyclient "dragoman/dialects/ahoy/client"
	"dragoman/dialects/asn"
	asnclient "dragoman/dialects/asn/client"
	k3kclient "dragoman/dialects/k3k/client"
	nkclient "dragoman/dialects/nkmedia/client"
	spreed "dragoman/dialects/spreed/client"
)

const frontPage = "spreed-front-page"

func withDefaults(names ...string) (list []config.Dialect) {
	for _, name := range names {
		list = append(list, config.Dialect{Name: name, Enabled: true})
	}
	return list
}

// startSpreedSite starts an open site with all dialects in which a visitor can type a room's name.
func startSpreedSite(t *testing.T, settings object, rooms ...config.Room) closedSite {
	c := free()
	c.Dialects = append(withDefaults("ahoy", "k3k", "asn", "nkmedia"), config.Dialect{Name: "spreed", Enabled: true, Settings: settings})
	c.Rooms = rooms
	return closedSite{Server: start(t, c), t: t}
}

func (s closedSite) ws(path string) string { return "ws://" + s.Ports().HTTP + path }

// A door joins a room with one dialect's client, which stays inside. It creates the room if it can.
type door func(s closedSite, room, password string) error

func doors() map[string]door {
	return map[string]door{
		"lobby": joinByLobby, "ahoy": joinByAhoy, "k3k": joinByK3k, "asn": joinByASN, "nkmedia": joinByNkMEDIA,
		"spreed": func(s closedSite, room, pin string) error { return s.dialSpreed().Join(s.t.Context(), room, pin) },
	}
}

// joinLobby returns the frames up to the response to a join, by type.
func (s closedSite) joinLobby(q object) (frames map[string]json.RawMessage, err error) {
	ws, _, err := dialerOf(s.t).Dial(s.ws("/lobby/meeting"), nil)
	noError(s.t, err)
	s.t.Cleanup(func() { ws.Close() })
	noError(s.t, ws.WriteJSON(q))
	frames = map[string]json.RawMessage{}
	for frames["receipt"] == nil || len(frames) == 1 {
		var frame struct {
			Type string
			Data json.RawMessage
		}
		noError(s.t, ws.ReadJSON(&frame))
		if frames[frame.Type] = frame.Data; strings.Contains(string(frame.Data), `"error":`) {
			return nil, fmt.Errorf("refused: %s", frame.Data)
		}
	}
	return frames, nil
}

func lobbyJoin(room, password string) object {
	return object{"type": "join", "name": rand.Text(), "key": rand.Text(), "visit": rand.Text(), "room": room, "password": password, "create": true}
}

func joinByLobby(s closedSite, room, password string) error {
	_, err := s.joinLobby(lobbyJoin(room, password))
	return err
}

func joinByAhoy(s closedSite, room, password string) error {
	cfg := ahoyclient.Config{URL: s.ws("/ahoy/"), Dialer: dialerOf(s.t)}
	_, _ = ahoyclient.Create(s.t.Context(), cfg, ahoyclient.Conference{ID: room}) // it may exist, or be forbidden
	c, err := ahoyclient.Join(s.t.Context(), cfg, ahoyclient.Ticket{Room: room, Name: rand.Text(), Password: password})
	if err == nil {
		s.t.Cleanup(c.Close)
	}
	return err
}

func joinByK3k(s closedSite, room, password string) error {
	var pass k3kclient.Pass
	for _, path := range []string{"names", "names/start"} {
		body := fmt.Sprintf(`{"name":%q,"password":%q}`, room, password)
		if path == "names" {
			body = fmt.Sprintf(`{"name":%q}`, room)
		}
		resp, err := httpOf(s.t).Post("http://"+s.Ports().HTTP+"/k3k/v1/"+path, "application/json", strings.NewReader(body))
		noError(s.t, err)
		noError(s.t, json.NewDecoder(resp.Body).Decode(&pass))
		if resp.Body.Close(); resp.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: status %d", path, resp.StatusCode)
		}
	}
	c, err := k3kclient.Join(s.t.Context(), k3kclient.Config{URL: s.ws("/k3k/signaling"), Dialer: dialerOf(s.t), Name: rand.Text()}, pass)
	if err == nil {
		s.t.Cleanup(c.Close)
	}
	return err
}

func (s closedSite) joinASN(room, password string, token bridge.Secret) error {
	ticket := asnclient.Ticket{Conference: room, Name: rand.Text(), Token: token, Password: bridge.Secret(password)}
	c, err := asnclient.Join(s.t.Context(), asnclient.Config{URL: s.ws("/asn/ws"), Dialer: dialerOf(s.t)}, ticket)
	if err == nil {
		s.t.Cleanup(c.Kill)
	}
	return err
}

func joinByASN(s closedSite, room, password string) error {
	token, err := asnclient.Token(s.t.Context(), httpOf(s.t), "http://"+s.Ports().HTTP+"/asn", rand.Text(), "any", "")
	noError(s.t, err)
	return s.joinASN(room, password, token)
}

func (s closedSite) dialNkMEDIA(room, password string) (*nkclient.Client, error) {
	ticket := nkclient.Ticket{Conf: room, User: rand.Text(), Pass: "any", Password: password, Create: true}
	c, err := nkclient.Join(s.t.Context(), nkclient.Config{URL: s.ws("/nkmedia/"), Dialer: dialerOf(s.t)}, ticket)
	if err == nil {
		s.t.Cleanup(c.Close)
	}
	return c, err
}

func joinByNkMEDIA(s closedSite, room, password string) error {
	c, err := s.dialNkMEDIA(room, password)
	if err == nil { // a client without media does not join
		err = c.Do(s.t.Context(), "media/conf/get_info", object{"conf_id": room, "password": password}, new(object))
	}
	return err
}

func (s closedSite) expectRooms(want ...bridge.RoomID) {
	s.t.Helper()
	synctest.Wait()
	got := slices.DeleteFunc(s.rooms.Rooms(), bridge.RoomID.Internal)
	if slices.Sort(got); !slices.Equal(got, want) {
		s.t.Errorf("the rooms are %q, want %q", got, want)
	}
}

func (s closedSite) expectMembers(room bridge.RoomID, want int) {
	s.t.Helper()
	synctest.Wait()
	if info, err := s.access.Lookup(s.t.Context(), room); err != nil || info.Members != want {
		s.t.Errorf("%q has %d members, want %d: %v", room, info.Members, want, err)
	}
}

func (s closedSite) openSpreed(room, pin string) *spreed.Client {
	s.t.Helper()
	c := s.dialSpreed()
	noError(s.t, c.Join(s.t.Context(), room, pin))
	return c
}

func TestSpellingIsNoSecondDoor(t *testing.T) {
	imported := func() object {
		return object{"ignore_room_case": true, "type": "Room", "types": []any{object{"match": "^team$", "type": "Conference"}}}
	}
	for name, enter := range doors() {
		t.Run(name+" comes second", func(t *testing.T) {
			runVirtual(t, func(t *testing.T) {
				s := startSpreedSite(t, imported())
				noError(t, s.openSpreed("Team", "").Lock(t.Context(), "1234"))
				if enter(s, "Team", "") == nil || s.dialSpreed().Join(t.Context(), "Team", "") == nil {
					t.Error("a client has entered without the PIN")
				}
				noError(t, enter(s, "TEAM", "1234"))
				s.expectRooms("team")
			})
		})
		t.Run(name+" comes first", func(t *testing.T) {
			runVirtual(t, func(t *testing.T) {
				s := startSpreedSite(t, imported())
				noError(t, enter(s, "Team", ""))
				s.openSpreed("team", "")
				s.openSpreed("Team", "")
				noError(t, enter(s, "Conference:Ops", ""))
				s.expectRooms("Conference:ops", "team")
			})
		})
		t.Run(name+" in defined rooms", func(t *testing.T) {
			runVirtual(t, func(t *testing.T) {
				s := startSpreedSite(t, imported(), config.Room{Name: "Board", Password: "secret"})
				s.expectAdmin(t, 201, "POST", "rooms", object{"id": "Kept", "keep": true, "unlisted": true}, nil)
				for _, spelling := range []string{"Board", "board", "BOARD"} {
					if enter(s, spelling, "") == nil {
						t.Errorf("%s admits without the password", spelling)
					}
					noError(t, enter(s, spelling, "secret"))
				}
				noError(t, enter(s, "kept", ""))
				s.expectRooms("Board", "Kept")
			})
		})
		t.Run(name+" on a site that observes case", func(t *testing.T) {
			runVirtual(t, func(t *testing.T) {
				s := startSpreedSite(t, nil)
				s.openSpreed("team", "1234")
				noError(t, enter(s, "Team", ""))
				s.expectRooms("Team", "team")
			})
		})
	}
}

func TestLobbyLooksUpAnySpelling(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startSpreedSite(t, object{"ignore_room_case": true})
		s.openSpreed("Team", "1234")
		for path, want := range map[string]string{
			"room.json?room=Team": `"exists":true,"password":true`, "card.json?room=Team": `"room":"team"`, "card.json?room=" + frontPage: `/spreed/"`,
		} {
			resp, err := httpOf(t).Get("http://" + s.Ports().HTTP + "/lobby/" + path)
			noError(t, err)
			var body json.RawMessage
			noError(t, json.NewDecoder(resp.Body).Decode(&body))
			if resp.Body.Close(); !strings.Contains(string(body), want) {
				t.Errorf("%s lacks %s: %s", path, want, body)
			}
		}
	})
}

func TestNkMEDIAGetsEventsInItsSpelling(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startSpreedSite(t, object{"ignore_room_case": true})
		anna := s.openSpreed("team", "")
		c, err := s.dialNkMEDIA("Team", "")
		noError(t, err)
		noError(t, c.Say(t.Context(), "hello"))
		noError(t, anna.Say(t.Context(), "welcome"))
		synctest.Wait()
		events, err := c.Log(t.Context())
		noError(t, err)
		if !slices.ContainsFunc(events, func(e nkclient.Event) bool { return e.Obj == "Team" && strings.Contains(string(e.Body), "welcome") }) {
			t.Errorf("the message is not among %v", events)
		}
	})
}

func TestIssuedNamesKeepTheirSpelling(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startSpreedSite(t, object{"ignore_room_case": true})
		q := lobbyJoin("Team", "")
		frames, err := s.joinLobby(q)
		noError(t, err)
		noError(t, s.access.Create(t.Context(), bridge.Spec{ID: "Team", Realm: bridge.UserRealm("dev:ann")}))
		s.openSpreed("Team", "")
		q["again"], q["receipt"] = true, frames["receipt"]
		_, err = s.joinLobby(q)
		noError(t, err)
		s.expectMembers("Team", 1)
		s.expectMembers("team", 1)

		var invite struct{ Code string }
		s.expectAdmin(t, 201, "POST", "rooms/Sales/invites", object{"valid_for": "1h"}, &invite)
		s.openSpreed("sales", "")
		noError(t, joinByLobby(s, "Sales", invite.Code))
		s.expectMembers("Sales", 1)

		s.openSpreed("ops", "")
		token, err := asn.MakeToken(dialects.NewIDs(s.key), asn.Claims{User: "dev:ann", Login: "ann", Conference: "Ops"}, time.Hour)
		noError(t, err)
		if err := s.joinASN("Ops", "", token); err == nil || !strings.Contains(err.Error(), "no such conference") {
			t.Errorf("a token for a missing conference: %v", err)
		}
		noError(t, s.access.Create(t.Context(), bridge.Spec{ID: "Ops", Creator: bridge.Creator{User: "dev:ann"}}))
		noError(t, s.joinASN("Ops", "", token))
		noError(t, joinByAhoy(s, "Ops", ""))
		s.expectMembers("Ops", 2)
	})
}

// Such a room may remain from the time before ignore_room_case was set.
func TestVisitorsRoomWithCapitalsYields(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startSpreedSite(t, object{"ignore_room_case": true})
		noError(t, s.access.Create(t.Context(), bridge.Spec{ID: "Team"}))
		s.openSpreed("Team", "")
		s.openSpreed("team", "")
		time.Sleep(time.Second) // virtual time
		noError(t, s.access.Create(t.Context(), bridge.Spec{ID: "team"}))
		s.openSpreed("Team", "")
		s.expectMembers("Team", 2)
		s.expectMembers("team", 1)
	})
}

func TestAddedDialectsLeaveTheSiteClosed(t *testing.T) {
	guests := map[string]door{
		"lobby": joinByLobby, "ahoy": joinByAhoy, "k3k": joinByK3k,
		"asn": func(s closedSite, room, password string) error { return s.joinASN(room, password, "") },
	}
	for name, enter := range guests {
		t.Run(name, func(t *testing.T) {
			onClosedSites(t, func(t *testing.T, code string) {
				s := startClosedSiteWith(t, code, object{}, withDefaults("ahoy", "k3k", "asn"))
				noError(t, joinByASN(s, "adhoc", ""))
				for _, attempt := range [][2]string{{"team", ""}, {frontPage, ""}, {"open", ""}, {"open", "any"}, {"adhoc", ""}, {"adhoc", "any"}} {
					if enter(s, attempt[0], attempt[1]) == nil {
						t.Errorf("a stranger has entered with %q", attempt)
					}
				}
				s.expectRooms("adhoc", "closed", "equals", "open")
				s.expectNotices(s.joinUser("open", ""), 0)

				var link admin.Link
				s.expectAdmin(t, 201, "POST", "rooms/open/links", admin.LinkRequest{}, &link)
				noError(t, enter(s, "open", link.Key))
				noError(t, enter(s, "closed", "password"))
				noError(t, joinByASN(s, "open", ""))
				s.joinUser("fair", "") // in public_rooms, or with the code as its password
				noError(t, enter(s, "fair", code))
			})
		})
	}
}

func TestClosedSiteNamesItsKey(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := startClosedSiteWith(t, "sesame", object{}, withDefaults("asn"))
		_, err := s.access.Join(t.Context(), bridge.JoinRequest{Room: "open", Dialect: "asn"})
		if !strings.Contains(bridge.MessageOf(err), "dialects.spreed.codes") {
			t.Errorf("the refusal is %v", err)
		}
		secret := bridge.Spec{ID: "generated", Creator: bridge.Creator{User: "file:ann"}}.WithName(bridge.SecretName)
		noError(t, s.access.Create(t.Context(), secret))
		noError(t, s.joinASN("generated", "", ""))
	})
}

func TestRestrictedCreationAppliesToAllDialects(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		users := object{"enabled": true, "secret": "the shared secret", "authorize_room_creation": true}
		s := startSpreedSite(t, object{"users": users}, config.Room{Name: "open"})
		for _, enter := range []door{joinByLobby, joinByAhoy, joinByK3k} {
			_ = enter(s, "team", "")
			noError(t, enter(s, "open", ""))
		}
		s.expectRooms("open")
	})
}

func TestSpreedsFrontPage(t *testing.T) {
	for name, c := range map[string]struct {
		settings object
		rooms    []config.Room
		want     bridge.RoomID
		connects bool
	}{
		"defaults":      {want: frontPage},
		"imported":      {settings: object{"type": "Room", "ignore_room_case": true}, want: frontPage},
		"types":         {settings: object{"types": []any{object{"match": "^$", "type": "Conference"}}}, want: frontPage, connects: true},
		"default_room":  {settings: object{"default_room": "lobby"}, want: "lobby", connects: true},
		"with capitals": {settings: object{"default_room": "Lobby", "ignore_room_case": true}, want: "Lobby", connects: true},
		"defined lobby": {rooms: []config.Room{{Name: "lobby"}}, want: "lobby", connects: true},
	} {
		t.Run(name, func(t *testing.T) {
			runVirtual(t, func(t *testing.T) {
				s := startSpreedSite(t, c.settings, c.rooms...)
				s.openSpreed("lobby", "")
				ws, _, err := dialerOf(t).Dial(s.ws("/spreed/ws"), nil)
				noError(t, err)
				defer ws.Close()
				vera := s.openSpreed("", "")
				noError(t, ws.WriteJSON(object{"Type": "Hello", "Iid": "1", "Hello": object{}}))
				var reply struct {
					Data struct{ Room struct{ Type string } }
				}
				for reply.Data.Room.Type == "" {
					noError(t, ws.ReadJSON(&reply))
				}
				if kind := reply.Data.Room.Type; (kind == "Conference") != c.connects {
					t.Errorf("the front page has the type %s", kind)
				}
				if c.want != frontPage {
					s.expectMembers(c.want, 3)
					return
				}
				noError(t, vera.Lock(t.Context(), "1234"))
				s.openSpreed("lobby", "")
				if s.dialSpreed().Join(t.Context(), frontPage, "1234") == nil {
					t.Error("a name leads to the front page's room")
				}
				noError(t, joinByLobby(s, frontPage, "1234"))
				s.expectMembers(frontPage, 3)
			})
		})
	}
}

func TestSpreedsRandomNamesInOtherDialects(t *testing.T) {
	for _, ignoresCase := range []bool{false, true} {
		runVirtual(t, func(t *testing.T) {
			s := startSpreedSite(t, object{"ignore_room_case": ignoresCase})
			for _, enter := range doors() {
				var generated struct{ Name string }
				noError(t, json.Unmarshal(s.expectPost(t, http.StatusOK, "/spreed/api/v1/rooms", "", "application/json", "{}"), &generated))
				noError(t, enter(s, generated.Name, ""))
			}
			noError(t, joinByNkMEDIA(s, "DevOpsGuild", ""))
			noError(t, joinByAhoy(s, "ProjectXYZ1", ""))
			rooms, err := dialects.NewDirectory(s.access).ListForClients(t.Context())
			if err != nil || len(rooms) != 2 || !strings.EqualFold(string(rooms[0].ID+rooms[1].ID), "DevOpsGuildProjectXYZ1") {
				t.Errorf("clients can list %v: %v", rooms, err)
			}
		})
	}
}
