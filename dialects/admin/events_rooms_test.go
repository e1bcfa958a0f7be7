package admin

import (
	"bufio"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/dialects"
)

// largeSite has two more permanent rooms than its event stream can watch.
type largeSite struct {
	node
	stream *stream
	out    deadlineRecorder
}

func courseName(i int) string { return fmt.Sprintf("course-%04d", i) }

func onLargeSite(t *testing.T, test func(*largeSite)) {
	synctest.Test(t, func(t *testing.T) {
		s := &largeSite{node: node{t: t, rooms: bridge.NewLocal(bridge.LocalConfig{})}, out: deadlineRecorder{httptest.NewRecorder()}}
		defer s.rooms.Close(t.Context())
		d := New(Config{Local: s.rooms, Keys: []Key{{Name: "ops"}}})
		s.must(d.Mount(http.NewServeMux(), dialects.Env{Host: s.rooms, Log: slog.New(slog.DiscardHandler)}))
		s.stream = newStream(d, s.out)
		for i := range MaxWatched + 2 {
			s.must(s.rooms.Create(t.Context(), bridge.Spec{ID: bridge.RoomID(courseName(i)), Keep: true}))
		}
		test(s)
	})
}

func (s *largeSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// poll returns the events of one poll, and checks their number.
func (s *largeSite) poll(want int) *reader {
	s.t.Helper()
	synctest.Wait()
	s.out.Body.Reset()
	s.must(s.stream.pollRooms(s.t.Context()))
	if got := strings.Count(s.out.Body.String(), "event: "); got != want || len(s.stream.rooms) != MaxWatched {
		s.t.Fatalf("got %d events, want %d; %d rooms are watched", got, want, len(s.stream.rooms))
	}
	return &reader{s.t, bufio.NewScanner(s.out.Body)}
}

func TestStreamWatchesOccupiedRoomsFirst(t *testing.T) {
	onLargeSite(t, func(s *largeSite) {
		s.join(courseName(MaxWatched+1), "Ann")
		if e := s.poll(MaxWatched + 2).until("room"); len(e.Is.Participants) != 1 {
			s.t.Errorf("the first room is %+v", e.Is)
		}
		s.must(bridge.RunCommands(s.t.Context(), s.rooms, bridge.RoomID(courseName(MaxWatched)), "test", bridge.SetWaitingRoom{On: true}))
		s.join(courseName(MaxWatched), "Ben")
		events := s.poll(2)
		if e := events.until("room"); len(e.Is.Participants) != 1 || !e.Is.Participants[0].Waiting {
			s.t.Errorf("the room with a waiting guest is %+v", e.Is)
		}
		if e := events.until("room"); !e.Is.Unwatched || e.Is.Members != 0 {
			s.t.Errorf("the replaced room is %+v", e.Is)
		}
		s.poll(0)
	})
}

func TestStreamCountsRoomsBeyondItsLimit(t *testing.T) {
	onLargeSite(t, func(s *largeSite) {
		for i := range MaxWatched {
			s.join(courseName(i), "Ann")
		}
		s.poll(MaxWatched + 2)
		s.must(s.rooms.Create(s.t.Context(), bridge.Spec{ID: "late"}))
		s.join("late", "Ben")
		if e := s.poll(1).until("room"); !e.Is.Unwatched || e.Is.Members != 1 {
			s.t.Errorf("the further room is %+v", e.Is)
		}
		s.must(bridge.RunCommands(s.t.Context(), s.rooms, "late", "test", bridge.CloseRoom{Reason: bridge.ByEnd}))
		s.poll(1).until("closed")
	})
}
