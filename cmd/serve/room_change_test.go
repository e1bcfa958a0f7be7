package serve

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/admin"
)

// expectResponse sends a request, and checks its status and a part of its error message.
func (s *Server) expectResponse(t *testing.T, status int, message, method, path string, in any) {
	t.Helper()
	var failure struct{ Error struct{ Message string } }
	var out any
	if status >= 400 {
		out = &failure
	}
	if got := s.adminRequest(t, method, path, in, out); got != status || !strings.Contains(failure.Error.Message, message) {
		t.Fatalf("%s %s %v: %d %q, want %d %q", method, path, in, got, failure.Error.Message, status, message)
	}
}

func (s *Server) joinAs(t *testing.T, room bridge.RoomID, user bridge.UserID, password bridge.Secret) (*bridge.Session, error) {
	return s.access.Join(t.Context(), bridge.JoinRequest{Room: room, User: user, Name: string(user), Dialect: "test", Secret: password})
}

func (s *Server) mustJoinAs(t *testing.T, room bridge.RoomID, user bridge.UserID, password bridge.Secret) *bridge.Session {
	t.Helper()
	session, err := s.joinAs(t, room, user, password)
	if err != nil {
		t.Fatal(err)
	}
	return session
}

func TestKeptMeetingSurvivesARestart(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		c := withStore(t, free())
		s := start(t, c)
		s.expectResponse(t, 201, "", "POST", "rooms", object{"id": "board", "keep_chat": 10, "password": "a password", "secrets": object{"moderator": "for the chair"}})
		ann, eve := s.mustJoinAs(t, "board", "ann", "a password"), s.mustJoinAs(t, "board", "eve", "a password")
		say := func(text string) {
			if err := ann.Do(t.Context(), bridge.Say{ID: bridge.NewMessageID(), Text: text}); err != nil {
				t.Fatal(err)
			}
		}
		say("before")
		s.expectResponse(t, 204, "", "POST", "rooms/board/kick", object{"participant": eve.At.Self.ID, "ban": true})
		s.expectResponse(t, 200, "", "PATCH", "rooms/board", object{"keep": true, "title": "Board"})
		say("after")
		s.expectResponse(t, 200, "", "PATCH", "rooms/board", object{"max": 7})
		s.expectResponse(t, 204, "", "POST", "rooms/board/passwords", object{"remove": []string{"moderator"}})
		s.expectResponse(t, 409, "room delete", "PATCH", "rooms/board", object{"keep": false, "max": 1})
		events, _ := ann.Drain(t.Context())
		if !slices.ContainsFunc(events, func(e bridge.Event) bool { c, _ := e.(bridge.RoomChanged); return c.Room.Max == 7 }) {
			t.Errorf("the participant got %+v", events)
		}
		_ = ann.Leave(t.Context(), bridge.ByWish)
		time.Sleep(2 * bridge.DefaultNeverJoined) // virtual time
		for range 2 {
			if room := s.showRoom(t, "board"); room.Stopped || !room.Deletable || room.Title != "Board" || room.Max != 7 || len(room.Secured) != 2 {
				t.Errorf("the room is %+v", room)
			}
			if _, err := s.joinAs(t, "board", "eve", "a password"); bridge.CodeOf(err) != bridge.Banned {
				t.Errorf("the banned user's join: %v", err)
			}
			if chat := s.mustJoinAs(t, "board", "ben", "a password").At.Chat; len(chat) != 2 {
				t.Errorf("the chat is %+v", chat)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s = start(t, c)
		}
		s.expectResponse(t, 204, "", "POST", "rooms/board/passwords", object{"remove": []string{"listener", "speaker"}})
		s.expectResponse(t, 204, "", "POST", "rooms/board/close", object{})
		s.mustJoinAs(t, "board", "ben", "")
	})
}

func TestRoomChangeSurvivesAFailover(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newCluster(t, "n0", "n1", "n2")
		nodes[0].expectResponse(t, 201, "", "POST", "rooms", object{"id": "board"})
		i := slices.IndexFunc(nodes, func(n *Server) bool { return slices.Contains(n.rooms.Rooms(), "board") })
		owner, edge := nodes[i], nodes[(i+1)%3]
		edge.mustJoinAs(t, "board", "ann", "")
		edge.expectResponse(t, 200, "", "PATCH", "rooms/board", object{"keep": true})
		if err := bridge.RunCommands(t.Context(), edge.node, "board", "test", bridge.SetWaitingRoom{On: true}, bridge.SetMax{Max: 9}); err != nil {
			t.Fatal(err)
		}
		edge.expectResponse(t, 200, "", "PATCH", "rooms/board", object{"waiting_room": false, "title": "Board"})

		freeze(t, owner)
		var list admin.RoomList
		started := time.Now()
		edge.adminRequest(t, "GET", "rooms", nil, &list)
		if took := time.Since(started); took > 1600*time.Millisecond || len(list.Unanswered) != 1 || list.Unanswered[0].Node != owner.nodeName() {
			t.Errorf("after %v, the list lacks %+v", took, list.Unanswered)
		}
		time.Sleep(30 * time.Second) // virtual time
		if room := edge.showRoom(t, "board"); !room.Defined || room.Members != 1 || room.Title != "Board" || room.WaitingRoom || room.Max != 9 {
			t.Errorf("after the failover, the room is %+v", room)
		}
		edge.expectResponse(t, 204, "", "POST", "rooms/board/close", object{})
		if room := edge.showRoom(t, "board"); room.Title != "Board" || room.Max != 0 {
			t.Errorf("after the meeting, the room is %+v", room)
		}
	})
}

func TestRoomChangesThatAreRefused(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := newCluster(t, "n0")[0]
		s.expectResponse(t, 201, "", "POST", "rooms", object{"id": "..", "keep": true})
		join(t, ahoy(s), "ad-hoc", "Ann")
		if err := s.db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: "mine"}, Creator: persist.AccountOf("ann")}); err != nil {
			t.Fatal(err)
		}
		s.expectResponse(t, 409, "in the configuration", "PATCH", "rooms/standup", object{"max": 1})
		s.expectResponse(t, 409, "its owner", "PATCH", "rooms/mine", object{"max": 1})
		s.expectResponse(t, 409, "a client", "PATCH", "rooms/ad-hoc", object{"keep": true})
		s.expectResponse(t, 200, "", "PATCH", "rooms/ad-hoc", object{"title": "Ad hoc", "keep": false})
		s.expectResponse(t, 404, "no such room", "PATCH", "rooms/-", object{"max": 1})
		const dots = "rooms/-?room=.."
		for _, body := range []object{{}, {"max": -1}, {"max": nil}, {"MAX": 1}, {"password": "x"}, {"consent": "x"}, {"title": strings.Repeat("x", 5000)}} {
			s.expectResponse(t, 400, "", "PATCH", dots, body)
		}
		s.expectResponse(t, 400, "both", "POST", "rooms/-/passwords?room=..", object{"password": "a password", "remove": []string{"speaker"}})
		s.expectResponse(t, 409, "cannot change limit while the room runs", "PATCH", dots, object{"limit": "1h", "max": 3})
		s.expectResponse(t, 200, "", "PATCH", dots, object{"limit": "", "default_role": "speaker"})
		s.expectResponse(t, 204, "", "POST", "rooms/-/close?room=..", object{})
		s.expectResponse(t, 200, "", "PATCH", dots, object{"limit": "1h"})
		var list admin.RoomList
		if s.adminRequest(t, "GET", "rooms", nil, &list); !list.Rooms[0].Stopped || list.Rooms[0].Limit != "1h0m0s" || list.Rooms[0].Max != 0 {
			t.Errorf("the stopped room is %+v", list.Rooms[0])
		}
		s.expectResponse(t, 204, "", "DELETE", dots, nil)
	})
}

func TestMeetingsHaveTheirTitlesAndOwners(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		ann, err := s.db.Accounts().LogIn(t.Context(), persist.Account{User: "ann", Name: "Ann"})
		if err != nil {
			t.Fatal(err)
		}
		id := bridge.NewUUID()
		room := persist.StoredRoom{Spec: bridge.Spec{ID: bridge.RoomID(id.String()), Unlisted: true}, Creator: ann.ID}
		m := persist.Meeting{ID: persist.NewMeetingID(), Creator: ann.ID, Room: room, Title: "Budget", Timeless: true, Organizer: persist.Contact{Mail: "ann@example.org"}}
		if err := s.db.Meetings().Create(t.Context(), m); err != nil {
			t.Fatal(err)
		}
		s.mustJoinAs(t, room.Spec.ID, "ann", "")
		var list admin.RoomList
		s.adminRequest(t, "GET", "rooms?unlisted=true", nil, &list)
		if len(list.Rooms) != 1 || list.Rooms[0].Title != "Budget" || list.Rooms[0].Owner != (admin.Owner{User: "ann", Name: "Ann", Mail: "ann@example.org"}) {
			t.Errorf("the list is %+v", list)
		}
		var grants admin.Grants
		if s.adminRequest(t, "GET", "rooms/"+id.String()+"/grants", nil, &grants); grants.RoomTitle != "Budget" {
			t.Errorf("the grants are %+v", grants)
		}
	})
}
