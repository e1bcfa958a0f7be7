package admin

import (
	"bufio"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// deadlineRecorder is the response of a stream that runs in another goroutine.
type deadlineRecorder struct {
	*httptest.ResponseRecorder
	mu sync.Mutex
}

func (*deadlineRecorder) SetWriteDeadline(time.Time) error { return nil }

func (r *deadlineRecorder) Write(data []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ResponseRecorder.Write(data)
}

// take returns what has been written since the last call.
func (r *deadlineRecorder) take() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.Body.Reset()
	return r.Body.String()
}

// largeSite has two more permanent rooms than its event stream can watch.
type largeSite struct {
	node
	query  string // of the stream, which the first poll opens
	key    string
	stream *stream
	out    *deadlineRecorder
	tasks  sync.WaitGroup
	ctx    context.Context
}

func courseName(i int) string { return fmt.Sprintf("course-%04d", i) }

func onLargeSite(t *testing.T, test func(*largeSite)) {
	onSite(t, func(s *largeSite) {
		for i := range MaxWatched + 2 {
			s.must(s.rooms.Create(s.t.Context(), bridge.Spec{ID: bridge.RoomID(courseName(i)), Keep: true}))
		}
		test(s)
	})
}

func onSite(t *testing.T, test func(*largeSite)) {
	synctest.Test(t, func(t *testing.T) {
		s := &largeSite{node: node{t: t, rooms: bridge.NewLocal(bridge.LocalConfig{})}, key: full, out: &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}}
		defer s.rooms.Close(t.Context())
		s.dialect = New(Config{NodeName: "n1", Local: s.rooms, Keys: []Key{
			{Name: "ops", Hash: sha256.Sum256([]byte(full))}, {Name: "eyes", Hash: sha256.Sum256([]byte(readOnlyKey)), ReadOnly: true},
		}})
		ctx, cancel := context.WithCancel(t.Context())
		defer s.tasks.Wait()
		defer cancel()
		s.ctx, s.dialect.host = ctx, s.rooms
		test(s)
	})
}

func (s *largeSite) open() {
	s.must(s.dialect.Mount(http.NewServeMux(), dialects.Env{Host: s.dialect.host, Log: slog.New(slog.DiscardHandler)}))
	r := httptest.NewRequestWithContext(s.ctx, http.MethodGet, "/api/v1/events?"+s.query, nil)
	r.Header.Set("Authorization", "Bearer "+s.key)
	var err error
	s.stream, err = s.dialect.newStream(s.out, r)
	s.must(err)
	s.tasks.Go(func() { _ = s.stream.run(s.ctx) })
}

// read returns the events of the next period.
func (s *largeSite) read(period time.Duration) string {
	if s.stream == nil {
		s.open()
	}
	time.Sleep(period) // virtual time
	synctest.Wait()
	return s.out.take()
}

func (s *largeSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// poll returns the events of one second, and checks their number without "ready".
func (s *largeSite) poll(want int) *reader {
	s.t.Helper()
	text := s.read(time.Second)
	if got := strings.Count(text, "event: ") - strings.Count(text, "event: ready"); got != want || len(s.stream.watched) != MaxWatched {
		s.t.Fatalf("got %d events, want %d; %d rooms are watched", got, want, len(s.stream.watched))
	}
	return &reader{s.t, bufio.NewScanner(strings.NewReader(text))}
}

func TestStreamWatchesOccupiedRoomsFirst(t *testing.T) {
	onLargeSite(t, func(s *largeSite) {
		s.join(courseName(MaxWatched+1), "Ann")
		if e := s.poll(MaxWatched + 2).until("room"); len(e.Is.Participants) != 1 {
			s.t.Errorf("the first room is %+v", e.Is)
		}
		unwatched := bridge.RoomID(courseName(MaxWatched)) // a stream chooses the first empty rooms
		s.must(bridge.RunCommands(s.t.Context(), s.rooms, unwatched, "test", bridge.SetWaitingRoom{On: true}))
		s.join(string(unwatched), "Ben")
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
