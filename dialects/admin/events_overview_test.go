package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/roomlist"
)

const overviewQuery = "unlisted=true&overview=true"

// expect checks the events of a period, each as kind, room, node and number of participants or unanswered nodes.
func (s *largeSite) expect(period time.Duration, want ...string) {
	s.t.Helper()
	var got []string
	for block := range strings.SplitSeq(strings.TrimSpace(s.read(period)), "\n\n") {
		kind, data, ok := strings.Cut(strings.TrimPrefix(block, "event: "), "\ndata: ")
		var e streamEvent
		if !ok || json.Unmarshal([]byte(data), &e) != nil || kind == "tick" && e.Unanswered == nil {
			continue
		}
		text := strings.TrimSpace(kind + " " + e.Room)
		if e.Is != nil {
			text += fmt.Sprintf(" on %q with %d", e.Is.Node, len(e.Is.Participants))
		}
		for _, u := range e.Unanswered {
			text += " without " + u.Node
		}
		got = append(got, text)
	}
	if got = slices.Compact(got); !slices.Equal(got, want) {
		s.t.Fatalf("got the events %q, want %q", got, want)
	}
}

// surveyLocal returns the site's rooms as those of a node.
func (s *largeSite) surveyLocal(ctx context.Context, since map[bridge.NodeID]uint64, name string) roomlist.NodeRooms {
	changes, _ := s.rooms.ListChanges(ctx, since[bridge.NodeID(name)])
	return roomlist.NodeRooms{ID: bridge.NodeID(name), Name: name, RoomChanges: changes}
}

func TestOverviewSendsAllRoomsBeforeItJoinsTheOccupied(t *testing.T) {
	onSite(t, func(s *largeSite) {
		s.query = overviewQuery
		s.must(s.rooms.Create(s.ctx, bridge.Spec{ID: "a", Keep: true}))
		s.must(s.rooms.Create(s.ctx, bridge.Spec{ID: "b"}))
		s.join("b", "Ann")
		s.expect(0, `room a on "n1" with 0`, `room b on "n1" with 0`, "ready", `room b on "n1" with 1`)
		if text := s.read(3 * time.Second); text != strings.Repeat("event: tick\ndata: {}\n\n", 3) {
			s.t.Errorf("three quiet seconds gave %q", text)
		}
		s.join("a", "Ben")
		s.expect(time.Second, `room a on "n1" with 0`, `room a on "n1" with 1`)
		s.must(bridge.RunCommands(s.ctx, s.rooms, "b", "test", bridge.CloseRoom{}))
		s.expect(3*time.Second, "closed b")
	})
}

func TestOverviewReportsTheNewNodeOfAWatchedRoom(t *testing.T) {
	onSite(t, func(s *largeSite) {
		var name atomic.Pointer[string]
		name.Store(new("n1"))
		s.query = overviewQuery
		s.dialect.cfg.SurveyRooms = func(ctx context.Context, since map[bridge.NodeID]uint64) ([]roomlist.NodeRooms, []roomlist.Absent) {
			return []roomlist.NodeRooms{s.surveyLocal(ctx, since, *name.Load())}, nil
		}
		s.must(s.rooms.Create(s.ctx, bridge.Spec{ID: "a"}))
		s.join("a", "Ann")
		s.expect(0, `room a on "n1" with 0`, "ready", `room a on "n1" with 1`)
		name.Store(new("n2"))
		s.expect(2*time.Second, `changed a on "n2" with 0`)
	})
}

// frozenHost does not respond to joins of one room.
type frozenHost struct {
	bridge.Host
	room bridge.RoomID
}

func (h frozenHost) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	if req.Room == h.room {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return h.Host.Join(ctx, req)
}

func TestFrozenNodeDoesNotHoldUpAStream(t *testing.T) {
	for query, want := range map[string][]string{
		overviewQuery: {`room a on "n1" with 0`, `room b on "n1" with 0`, "ready", `room b on "n1" with 1`},
		"":            {`room b on "" with 1`, `room a on "" with 0`, "ready"},
	} {
		onSite(t, func(s *largeSite) {
			s.query, s.dialect.host = query, frozenHost{s.rooms, "a"} // the frozen node is the home of that room
			s.dialect.cfg.SurveyRooms = func(ctx context.Context, since map[bridge.NodeID]uint64) ([]roomlist.NodeRooms, []roomlist.Absent) {
				bridge.Sleep(ctx, 1500*time.Millisecond)
				return []roomlist.NodeRooms{s.surveyLocal(ctx, since, "n1"), {ID: "n2", Silent: true}}, []roomlist.Absent{{Node: "n2", Reason: NodeNotResponding}}
			}
			for _, room := range []string{"a", "b"} {
				s.must(s.rooms.Create(s.ctx, bridge.Spec{ID: bridge.RoomID(room)}))
				s.join(room, "Ann")
			}
			s.expect(1600*time.Millisecond, want...)
			if query != "" {
				s.expect(time.Second, "tick without n2")
			}
		})
	}
}

func TestReadOnlyOverviewHidesSecretNames(t *testing.T) {
	onSite(t, func(s *largeSite) {
		s.query, s.key = overviewQuery, readOnlyKey
		s.dialect.cfg.SurveyRooms = func(ctx context.Context, since map[bridge.NodeID]uint64) ([]roomlist.NodeRooms, []roomlist.Absent) {
			return []roomlist.NodeRooms{s.surveyLocal(ctx, since, "n1")}, nil
		}
		for _, room := range []bridge.RoomID{"secret-empty", "secret-occupied"} {
			s.must(s.rooms.Create(s.ctx, bridge.Spec{ID: room, Unlisted: true}))
		}
		s.join("secret-occupied", "Ann")
		text := s.read(time.Second)
		for _, room := range s.rooms.Rooms() {
			s.must(bridge.RunCommands(s.ctx, s.rooms, room, "test", bridge.Lock{On: true}, bridge.CloseRoom{}))
		}
		text += s.read(3 * time.Second)
		if strings.Contains(text, "secret-") || strings.Count(text, "event: closed\ndata: {\"room\":\"hidden-") != 2 {
			s.t.Errorf("the stream sent\n%s", text)
		}
	})
}

// slowHost delays each join.
type slowHost struct{ bridge.Host }

func (h slowHost) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	bridge.Sleep(ctx, 3*time.Second)
	return h.Host.Join(ctx, req)
}

func TestStreamOfOneRoomIsReadyAfterASlowJoin(t *testing.T) {
	onSite(t, func(s *largeSite) {
		s.query, s.dialect.host = "room=a", slowHost{s.rooms}
		s.must(s.rooms.Create(s.ctx, bridge.Spec{ID: "a"}))
		s.join("a", "Ann")
		s.expect(4*time.Second, `room a on "" with 1`, "ready")
	})
}
