package serve

import (
	"bufio"
	"database/sql"
	"net/netip"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/cluster/livekit"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/ahoy/client"
	"dragoman/e2e/testkit/vacant"
)

func hallWith(password bridge.Secret) config.Room {
	return config.Room{Name: "hall", Password: password, Settings: bridge.Settings{KeepChat: 10}}
}

func (s *Server) reloadRooms(t *testing.T, rooms ...config.Room) []admin.RoomChange {
	t.Helper()
	next := *s.currentConfig()
	next.Rooms = rooms
	s.reloader.read = func() (config.Config, error) { return next, nil }
	out, err := s.Reload(t.Context())
	noError(t, err)
	return out.Rooms
}

// enterHall joins as a guest who would create the room. Each initial has its own address.
func (s *Server) enterHall(t *testing.T, want bridge.Code, name string, password bridge.Secret) *bridge.Session {
	t.Helper()
	x, err := s.access.Join(t.Context(), bridge.JoinRequest{
		Room: "hall", Name: name, Secret: password, Remote: netip.AddrFrom4([4]byte{192, 0, 2, name[0]}),
		Create: &bridge.Spec{Settings: bridge.Settings{KeepChat: 10, Default: bridge.Speaker}},
	})
	if bridge.CodeOf(err) != want {
		t.Fatalf("%s joins: %v, want %v", name, err, want)
	}
	return x
}

// fillHall stores a message and a ban.
func (s *Server) fillHall(t *testing.T) {
	t.Helper()
	eve := s.enterHall(t, 0, "Eve", "pw")
	noError(t, eve.Do(t.Context(), bridge.Say{ID: bridge.NewMessageID(), Text: "confidential"}))
	s.expectAdmin(t, 204, "POST", "rooms/hall/kick", admin.Kick{Participant: eve.At.Self.ID, Ban: true}, nil)
}

func (s *Server) expectWholeHall(t *testing.T, password bridge.Secret) {
	t.Helper()
	s.enterHall(t, bridge.Banned, "Eve", password)
	s.enterHall(t, bridge.Unauthenticated, "Ann", "")
	ann := s.enterHall(t, 0, "Ann", password)
	noError(t, ann.Leave(t.Context(), bridge.ByWish))
	if len(ann.At.Chat) != 1 {
		t.Errorf("the room has %d messages, want 1", len(ann.At.Chat))
	}
}

func (s *Server) expectNewHall(t *testing.T, password bridge.Secret) {
	t.Helper()
	if chat := s.enterHall(t, 0, "Eve", password).At.Chat; len(chat) > 0 {
		t.Errorf("the room has the chat %+v", chat)
	}
}

func TestRemovedRoomKeepsItsData(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		c := free()
		c.DataDir, c.Rooms = t.TempDir(), []config.Room{hallWith("pw")}
		s := start(t, c)
		s.fillHall(t)
		s.expectAdmin(t, 409, "DELETE", "removed-rooms/hall", nil, nil)
		noError(t, s.Close())
		c.Rooms = nil
		s = start(t, c)
		s.expectNewHall(t, "") // a guest's room
		if got := s.reloadRooms(t, hallWith("pw")); len(got) != 1 || got[0].Change != "added" || got[0].Data.Bans != 1 {
			t.Errorf("reload: %+v", got)
		}
		s.expectWholeHall(t, "pw")

		s.reloadRooms(t)
		spec := admin.Spec{ID: "hall", Password: new("new"), Keep: true}
		spec.KeepChat = bridge.MaxKeepChat + 1
		s.expectAdmin(t, 400, "POST", "rooms", spec, nil)
		spec.KeepChat = 10
		for _, spec.Keep = range []bool{false, true} {
			var room admin.Room
			if s.expectAdmin(t, 201, "POST", "rooms", spec, &room); room.Restored == nil {
				t.Error("the response does not report the data")
			}
			s.expectWholeHall(t, "new")
			s.expectAdmin(t, 204, "DELETE", "rooms/hall", nil, nil)
		}
		s.reloadRooms(t, hallWith("pw"))
		s.expectNewHall(t, "pw") // closing the kept room has deleted its data
	})
}

func TestRemovedRoomFinishesItsMeeting(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		s.reloadRooms(t, hallWith("pw"))
		s.fillHall(t)
		ann := s.enterHall(t, 0, "Ann", "pw")
		s.reloadRooms(t)
		s.enterHall(t, bridge.RoomLocked, "Ben", "pw")
		s.expectAdmin(t, 409, "DELETE", "removed-rooms/hall", nil, nil)
		noError(t, ann.Leave(t.Context(), bridge.ByLoss))
		noError(t, s.configured.applyAll(t.Context()))
		noError(t, s.enterHall(t, 0, "Ann", "pw").Leave(t.Context(), bridge.ByWish))
		s.configured.mu.Lock()
		s.configured.emptySince["hall"] = time.Now().Add(-removedRoomGrace)
		s.configured.mu.Unlock()
		noError(t, s.configured.applyAll(t.Context()))
		s.expectAdmin(t, 404, "GET", "rooms/hall", nil, nil)

		var list struct{ Rooms []persist.RoomData }
		if s.expectAdmin(t, 200, "GET", "removed-rooms", nil, &list); len(list.Rooms) != 1 || list.Rooms[0].Messages != 1 {
			t.Errorf("removed rooms: %+v", list)
		}
		s.expectAdmin(t, 204, "DELETE", "removed-rooms/hall", nil, nil)
		s.expectAdmin(t, 404, "DELETE", "removed-rooms/hall", nil, nil)
		s.reloadRooms(t, hallWith("pw"))
		s.expectNewHall(t, "pw")
	})
}

func TestDeferredSettingAppliesAfterTheMeeting(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s, hall := start(t, free()), hallWith("pw")
		s.reloadRooms(t, hall)
		ann := s.enterHall(t, 0, "Ann", "pw")
		hall.Limit = time.Hour
		s.reloadRooms(t, hall)
		noError(t, ann.Leave(t.Context(), bridge.ByWish))
		noError(t, s.configured.applyAll(t.Context()))
		if got := s.enterHall(t, 0, "Ann", "pw").At.Room.Limit; got != time.Hour {
			t.Errorf("the limit is %v", got)
		}
	})
}

func TestNodesWithDifferentFiles(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newClusterWith(t, func(c *config.Config) { c.Rooms = []config.Room{hallWith("pw")} }, "a", "b")
		a, b := nodes[0], nodes[1]
		a.fillHall(t)
		for _, file := range [][]config.Room{nil, {hallWith("")}} {
			if got := b.reloadRooms(t, file...); len(got) != 1 || got[0].Note != "the definition of a still applies" {
				t.Errorf("reload: %+v", got)
			}
			a.expectAdmin(t, 204, "DELETE", "rooms/hall", nil, nil)
			b.expectWholeHall(t, "pw")
			a.expectWholeHall(t, "pw")
			if got := a.findPending(t.Context()).DifferingRooms; len(got) != 1 || got[0].Others[0] != "b" {
				t.Errorf("differing rooms: %+v", got)
			}
		}
		// A node that has not read the definition opens the room for a guest, or from its own file.
		for _, spec := range []bridge.Spec{{ID: "hall", Creator: bridge.Creator{Client: true}}, hallWith("").Spec()} {
			a.expectAdmin(t, 204, "DELETE", "rooms/hall", nil, nil)
			noError(t, bridge.IgnoreCode(b.node.Create(t.Context(), spec), bridge.Exists))
			a.expectWholeHall(t, "pw")
		}
	})
}

func TestStoppedRoomsAreListed(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		s.reloadRooms(t, hallWith("pw"))
		s.expectAdmin(t, 201, "POST", "rooms", admin.Spec{ID: "kept", Keep: true}, nil)
		for _, id := range []string{"hall", "kept"} {
			s.expectAdmin(t, 204, "POST", "rooms/"+id+"/lock", admin.Lock{On: true}, nil)
			noError(t, bridge.RunCommands(t.Context(), s.rooms, bridge.RoomID(id), "admin", bridge.CloseRoom{Reason: bridge.ByShutdown}))
			var room admin.Room
			if s.expectAdmin(t, 200, "GET", "rooms/"+id, nil, &room); !room.Stopped || !room.Locked || room.Created.IsZero() {
				t.Errorf("%+v", room)
			}
		}
		var list struct{ Rooms []admin.Room }
		s.expectAdmin(t, 200, "GET", "rooms", nil, &list)
		if all, err := s.access.List(t.Context()); len(list.Rooms) != 2 || len(all) != 2 {
			t.Errorf("the admin API lists %d rooms, and dialects %d (%v); want 2", len(list.Rooms), len(all), err)
		}
		stream, err := httpOf(t).Get("http://" + s.Ports().Admin + "/api/v1/events")
		noError(t, err)
		defer stream.Body.Close()
		stopped := 0
		for lines := bufio.NewScanner(stream.Body); lines.Scan() && lines.Text() != "event: ready"; {
			stopped += strings.Count(lines.Text(), `"stopped":true`)
		}
		if stopped != 2 {
			t.Errorf("the event stream has %d stopped rooms, want 2", stopped)
		}
		s.expectAdmin(t, 204, "POST", "rooms/hall/lock", admin.Lock{}, nil)
		s.enterHall(t, 0, "Ann", "pw")
		s.expectAdmin(t, 204, "DELETE", "rooms/kept", nil, nil)
		s.expectAdmin(t, 404, "GET", "rooms/kept", nil, nil)
	})
}

func TestOperatorCreatesAStoppedConfiguredRoom(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		s.reloadRooms(t, hallWith("pw"))
		s.fillHall(t)
		s.expectAdmin(t, 409, "POST", "rooms", admin.Spec{ID: "hall"}, nil)
		for want, requested := range map[bridge.Secret]*string{"pw": nil, "new": new("new")} {
			s.expectAdmin(t, 204, "DELETE", "rooms/hall", nil, nil)
			spec := admin.Spec{ID: "hall", Password: requested}
			spec.KeepChat = 5
			s.expectAdmin(t, 201, "POST", "rooms", spec, nil)
			noError(t, s.configured.applyAll(t.Context()))
			if got := s.enterHall(t, 0, "Ben", want).At.Room.KeepChat; got != 5 {
				t.Errorf("keep_chat is %d, want the requested 5", got)
			}
			s.expectWholeHall(t, want)
		}
		s.expectAdmin(t, 204, "DELETE", "rooms/hall", nil, nil)
		s.expectWholeHall(t, "pw")
	})
}

func TestRoomsReloadWhileTheStoreFails(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		s.reloadRooms(t, hallWith("pw"))
		s.fillHall(t)
		db, err := sql.Open("sqlite", s.db.file+"?_pragma=busy_timeout(10000)")
		noError(t, err)
		defer db.Close()
		_, err = db.ExecContext(t.Context(), `ALTER TABLE room_definitions RENAME TO a; ALTER TABLE messages RENAME TO b`)
		noError(t, err)
		next := *s.currentConfig()
		next.Rooms = []config.Room{{Name: "annex", Settings: bridge.Settings{KeepChat: 1}}, hallWith("new")}
		s.reloader.read = func() (config.Config, error) { return next, nil }
		if _, err := s.Reload(t.Context()); err == nil {
			t.Error("the reload hides that the new room has not opened")
		}
		s.expectWholeHall(t, "new")
		_, err = db.ExecContext(t.Context(), `ALTER TABLE a RENAME TO room_definitions; ALTER TABLE b RENAME TO messages`)
		noError(t, err)
		noError(t, s.configured.applyAll(t.Context()))
		_, err = s.rooms.Lookup(t.Context(), "annex")
		noError(t, err)
	})
}

func TestRemovedRoomKeepsItsPeering(t *testing.T) {
	t.Parallel()
	c, away := free(), livekit.DefaultSettings()
	away.Name, away.URL, away.Key, away.Secret = "main", "ws://"+vacant.Addr(t), "key", "a secret of the server"
	c.LiveKit, c.Rooms = []livekit.Settings{away}, []config.Room{hallWith("pw")}
	s := start(t, c)
	expectPeering := func(want bool) {
		t.Helper()
		info, err := s.rooms.Lookup(t.Context(), "hall")
		if err != nil || strings.Contains(info.Attrs[livekit.Agreed], "elsewhere") != want {
			t.Errorf("attributes %v (%v), want a peering: %v", info.Attrs, err, want)
		}
	}
	s.expectAdmin(t, 204, "POST", "rooms/hall/peerings", map[string]string{"server": "main", "theirs": "elsewhere"}, nil)
	s.reloadRooms(t)
	s.expectNewHall(t, "") // a guest's room
	expectPeering(false)
	s.reloadRooms(t, hallWith("pw"))
	expectPeering(true)
	s.reloadRooms(t)
	s.expectAdmin(t, 201, "POST", "rooms", admin.Spec{ID: "hall", Keep: true}, nil)
	expectPeering(true)
}

func TestRemovedRoomKeepsItsBreakoutGroups(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		s.reloadRooms(t, hallWith("pw"))
		ann, err := client.Join(t.Context(), client.Config{URL: ahoy(s), Dialer: dialerOf(t)}, client.Ticket{Room: "hall", Name: "Ann", Password: "pw"})
		noError(t, err)
		defer ann.Kill()
		findAnn := func() (p bridge.Participant) {
			noError(t, bridge.AsService(t.Context(), s.rooms, "hall", "admin", func(x *bridge.Session) error {
				for _, one := range append(x.At.Participants, x.At.Elsewhere...) {
					if one.Name == "Ann" {
						p = one
					}
				}
				return nil
			}))
			return p
		}
		wait(t, "the name", func() bool { return findAnn().Name != "" })
		groups := []bridge.GroupPlan{{Group: bridge.Group{Name: "one"}, Members: []bridge.ParticipantID{findAnn().ID}}}
		noError(t, bridge.RunCommands(t.Context(), s.rooms, "hall", "admin", bridge.OpenBreakouts{Groups: groups}))
		wait(t, "the move to the group", func() bool { return !findAnn().In.IsZero() })
		s.reloadRooms(t)
		s.enterHall(t, bridge.RoomLocked, "Ben", "pw")
		noError(t, bridge.RunCommands(t.Context(), s.rooms, "hall", "admin", bridge.CloseBreakouts{}))
		wait(t, "the return", func() bool {
			p := findAnn()
			return p.Name == "Ann" && p.In.IsZero()
		})
	})
}
