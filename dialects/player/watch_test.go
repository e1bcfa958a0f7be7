package player

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

// studio is a world with two nodes' services and a recorder that streams. Each file contains its stream's ID.
type studio struct {
	*world
	recording.Streamer
	nodes   [2]*Service
	streams []recording.Recording // newest first
	lists   atomic.Int64
	hang    atomic.Bool
	refusal error
}

func (s *studio) CanStream(recording.OutputKind) error { return s.refusal }

func (s *studio) List(ctx context.Context, f recording.Filter) ([]recording.Recording, int, error) {
	if s.lists.Add(1); s.hang.Load() {
		<-ctx.Done()
	}
	return slices.DeleteFunc(slices.Clone(s.streams), func(r recording.Recording) bool { return r.Room != f.Room }), 0, ctx.Err()
}

func (*studio) ReadWatchFile(_ context.Context, id bridge.UUID, name string) ([]byte, error) {
	if name != recording.WatchPlaylist && name != "a-1.m4s" {
		return nil, bridge.Errorf(bridge.NotFound, "node 10.0.0.1 has no such file")
	}
	return []byte(id.String()), nil
}

func inStudio(t *testing.T, test func(*testing.T, *studio)) {
	inWorld(t, func(t *testing.T, w *world) {
		s, cfg := &studio{world: w}, w.player.cfg
		cfg.Env.Recorder = s
		for i := range s.nodes {
			var err error
			s.nodes[i], err = New(cfg)
			w.ok(err)
			defer s.nodes[i].Close()
		}
		test(t, s)
	})
}

func (s *studio) open(spec bridge.Spec) {
	time.Sleep(time.Second) // virtual time
	s.ok(s.room.Create(s.t.Context(), spec))
}

func (s *studio) close(room bridge.RoomID) {
	s.ok(bridge.RunCommands(s.t.Context(), s.room.Local, room, "test", bridge.CloseRoom{}))
	time.Sleep(time.Second) // virtual time
}

func (s *studio) start(room bridge.RoomID) bridge.UUID {
	outputs := []recording.Output{{Kind: recording.RTMP}, {Kind: recording.Watch, State: bridge.OutputActive}}
	s.streams = slices.Insert(s.streams, 0, recording.Recording{
		Request: recording.Request{Room: room, Key: recording.SharedStream, Outputs: outputs}, ID: bridge.NewUUID(), State: recording.Active, Created: time.Now(),
	})
	return s.streams[0].ID
}

func (s *studio) stop() {
	s.streams[0].Outputs[1].State, s.streams[0].Outputs[1].Ended = bridge.OutputFinished, time.Now()
}

// request goes to the node that has not issued the links.
func (s *studio) request(path, key string) *httptest.ResponseRecorder {
	r, out := httptest.NewRequest(http.MethodGet, "https://meet.example.org"+watchPrefix+path, nil), httptest.NewRecorder()
	r.Header.Set("Authorization", "Bearer "+key)
	s.nodes[1].Handler(http.NotFoundHandler()).ServeHTTP(out, r)
	return out
}

// follow returns a room's link, and the shared path for which the page exchanges it.
func (s *studio) follow(room bridge.RoomID) (recording.WatchLink, string) {
	s.t.Helper()
	link, err := s.nodes[0].GetWatchLink(s.t.Context(), room)
	s.ok(err)
	var doc struct{ Path string }
	_, key, _ := strings.Cut(string(link.URL), "https://meet.example.org/watch/#")
	s.ok(json.Unmarshal(s.request("link.json", key).Body.Bytes(), &doc))
	if want := "https://meet.example.org/watch/" + doc.Path + "/live.m3u8"; string(link.Playlist) != want || doc.Path == key {
		s.t.Fatalf("the playlist is %s, want %s", string(link.Playlist), want)
	}
	return link, doc.Path + "/"
}

// expectState checks the status, and the stream whose files the path opens.
func (s *studio) expectState(path, state string, stream bridge.UUID) {
	s.t.Helper()
	time.Sleep(statusLife) // virtual time
	response, status := s.request(path+"status.json", ""), watchStatus{State: stateRevoked}
	if response.Code != http.StatusForbidden {
		s.ok(json.Unmarshal(response.Body.Bytes(), &status))
	}
	if status.State != state {
		s.t.Errorf("the state is %s, want %s", status.State, state)
	}
	for _, name := range []string{recording.WatchPlaylist, "a-1.m4s"} {
		if got := s.request(path+name, ""); (got.Code == http.StatusOK) == stream.IsZero() || !stream.IsZero() && got.Body.String() != stream.String() {
			s.t.Errorf("%s: %d %s, want the stream %s", name, got.Code, got.Body, stream)
		}
	}
}

var noStream bridge.UUID

func TestWatchLinkOfConfiguredRoom(t *testing.T) {
	inStudio(t, func(t *testing.T, s *studio) {
		s.open(bridge.Spec{ID: "council", Keep: true})
		link, path := s.follow("council")
		s.expectState(path, stateWaiting, noStream)
		first := s.start("council")
		s.expectState(path, stateLive, first)
		s.stop()
		s.expectState(path, stateEnded, first)
		time.Sleep(lingerTime) // virtual time
		s.expectState(path, stateEnded, noStream)

		time.Sleep(7 * 24 * time.Hour) // virtual time
		s.expectState(path, stateWaiting, noStream)
		if again, _ := s.follow("council"); again != link || !link.Lasting {
			t.Error("the link does not last")
		}
		second := s.start("council")
		s.expectState(path, stateLive, second)
		for range 2 {
			s.ok(s.nodes[0].RevokeWatchLink(t.Context(), "council"))
			s.expectState(path, stateRevoked, noStream)
			_, path = s.follow("council")
			s.expectState(path, stateLive, second)
		}
		s.streams[0].State = recording.Failed
		s.streams[0].Updated = time.Now()
		time.Sleep(lingerTime) // virtual time
		s.expectState(path, stateEnded, noStream)
	})
}

func TestWatchLinkOpensNoOtherRoomOfItsName(t *testing.T) {
	inStudio(t, func(t *testing.T, s *studio) {
		stored := persist.StoredRoom{Spec: bridge.Spec{ID: "talk"}, Created: time.Now()}
		s.ok(s.db.Rooms().Create(t.Context(), stored))
		link, path := s.follow("talk")
		if s.expectState(path, stateWaiting, noStream); !link.Lasting {
			t.Error("the link of a stored room does not last")
		}
		s.open(stored.Spec)
		s.expectState(path, stateLive, s.start("talk"))
		s.ok(s.db.Rooms().Delete(t.Context(), "talk"))

		earlier := []string{path}
		for _, realm := range []bridge.Realm{bridge.UserRealm("ann"), bridge.UserRealm("ann"), bridge.TokenRealm, bridge.OperatorRealm} {
			s.close("talk")
			s.open(bridge.Spec{ID: "talk", Realm: realm})
			if link, path = s.follow("talk"); link.Lasting {
				t.Errorf("the link of a room in the realm %s lasts", realm)
			}
			s.expectState(path, stateWaiting, noStream) // although the previous room's stream has not ended yet
			s.stop()
			s.expectState(path, stateLive, s.start("talk"))
			for _, old := range earlier {
				s.expectState(old, stateEnded, noStream)
			}
			earlier = append(earlier, path)
		}
		s.streams[0].Key = "an application's"
		s.expectState(path, stateWaiting, noStream)
	})
}

func TestWatchLinkOutlastsTransferOfRoom(t *testing.T) {
	inStudio(t, func(t *testing.T, s *studio) {
		transfer := persist.Transfer{From: persist.Party{User: "test:ann"}, To: persist.Party{User: "test:ben"}}
		s.ok(s.db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: "talk"}, Creator: transfer.From.Account(), Created: time.Now()}))
		_, path := s.follow("talk")
		moved, err := s.db.Owners().TransferRoom(t.Context(), transfer, "talk")
		if s.ok(err); !moved.Changed {
			t.Fatal("the room was not transferred")
		}
		s.expectState(path, stateLive, s.start("talk"))
	})
}

func TestRevocationEndsLinkThatRoomHasReplaced(t *testing.T) {
	inStudio(t, func(t *testing.T, s *studio) {
		s.open(bridge.Spec{ID: "talk"})
		_, path := s.follow("talk")
		s.expectState(path, stateLive, s.start("talk"))
		s.ok(s.db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: "talk"}, Created: time.Now()}))
		s.ok(s.nodes[0].RevokeWatchLink(t.Context(), "talk"))
		s.expectState(path, stateRevoked, noStream)
	})
}

func TestWatchPageLeavesRoomNamesToDialects(t *testing.T) {
	inStudio(t, func(t *testing.T, s *studio) {
		for _, name := range []string{"party", "party/monday"} { // Spreed's rooms watch/party and watch/party/monday
			if got := s.request(name, ""); got.Code != http.StatusNotFound || got.Header().Get("Content-Security-Policy") != "" {
				t.Errorf("the player has served %s: %d", name, got.Code)
			}
		}
	})
}

func TestWatchRefusals(t *testing.T) {
	inStudio(t, func(t *testing.T, s *studio) {
		link, path := s.follow(s.room.ID)
		_, key, _ := strings.Cut(string(link.URL), "#")
		s.start(s.room.ID)
		for _, wrong := range []string{"", "none", key[1:], strings.Repeat("a", len(key)), strings.TrimSuffix(path, "/")} {
			if got := s.request("link.json", wrong); got.Code != http.StatusForbidden {
				t.Errorf("the key %q: %d", wrong, got.Code)
			}
		}
		if got := s.request(key+"/status.json", ""); got.Code != http.StatusForbidden || s.lists.Load() != 0 {
			t.Errorf("an invalid path: %d after %d reads", got.Code, s.lists.Load())
		}
		for _, name := range []string{"", "a-2.m4s", "x/a-1.m4s", ".."} {
			if got := s.request(path+name, ""); got.Code != http.StatusNotFound || strings.Contains(got.Body.String(), "10.0.0.1") {
				t.Errorf("the file %q: %d %s", name, got.Code, got.Body)
			}
		}
		if _, err := s.nodes[0].GetWatchLink(t.Context(), "unknown"); bridge.CodeOf(err) != bridge.NotFound {
			t.Errorf("an unknown room: %v", err)
		}
		s.refusal = bridge.Errorf(bridge.NotSupported, "streaming is off")
		if _, err := s.nodes[0].GetWatchLink(t.Context(), s.room.ID); bridge.CodeOf(err) != bridge.NotSupported {
			t.Errorf("without streaming: %v", err)
		}
	})
}

func TestWatchStatusHidesRoomName(t *testing.T) {
	inStudio(t, func(t *testing.T, s *studio) {
		for id, title := range map[bridge.RoomID]string{"secret-1": "", "secret-2": "Secret-2", "secret-3": "Council"} {
			s.open(bridge.Spec{ID: id, Settings: bridge.Settings{Title: title}})
			_, path := s.follow(id)
			got := s.request(path+"status.json", "").Body.String()
			if strings.Contains(got, "ecret") || strings.Contains(got, "Council") != (title == "Council") {
				t.Errorf("the title %q: %s", title, got)
			}
		}
	})
}

func TestViewersShareResponsesAndReads(t *testing.T) {
	inStudio(t, func(t *testing.T, s *studio) {
		_, path := s.follow(s.room.ID)
		s.start(s.room.ID)
		for range 100 {
			for name, want := range map[string]string{
				"": cacheBriefly, legalFile: cacheBriefly, "link.json": "private, no-store", path + "status.json": cacheBriefly,
				path + recording.WatchPlaylist: cacheBriefly, path + "a-1.m4s": cacheSegment, path + "a-2.m4s": cacheBriefly,
			} {
				if head := s.request(name, "").Header(); head.Get("Cache-Control") != want || head.Get("Set-Cookie") != "" {
					t.Fatalf("%q has the headers %v", name, head)
				}
			}
		}
		if n := s.lists.Load(); n != 1 {
			t.Errorf("the store was read %d times", n)
		}
		if page := s.request("", "").Body.String(); !strings.Contains(page, "feed.js?v=") || strings.Contains(page, "timeline.js") {
			t.Errorf("the page is %s", page)
		}
	})
}

func TestWatchingOutlastsOutageOfStore(t *testing.T) {
	inStudio(t, func(t *testing.T, s *studio) {
		_, path := s.follow(s.room.ID)
		stream := s.start(s.room.ID)
		s.expectState(path, stateLive, stream)
		s.hang.Store(true)
		start := time.Now()
		if s.expectState(path, stateLive, stream); time.Since(start) > statusLife+statusPatience {
			t.Errorf("the requests took %s", time.Since(start)-statusLife)
		}
		time.Sleep(outageLife) // virtual time
		if got := s.request(path+recording.WatchPlaylist, ""); got.Code != http.StatusServiceUnavailable {
			t.Errorf("after a long outage: %d", got.Code)
		}
		s.hang.Store(false)
		s.expectState(path, stateLive, stream)
	})
}

// restartedHost reports its rooms as after a restart that their stream has outlasted.
type restartedHost struct{ bridge.Host }

func (h restartedHost) Lookup(ctx context.Context, id bridge.RoomID) (bridge.Info, error) {
	info, err := h.Host.Lookup(ctx, id)
	info.FirstCreated, info.Created = info.Created, info.Created.Add(time.Second)
	return info, err
}

func TestWatchLinkOutlastsStreamThatHasOutlastedRestart(t *testing.T) {
	inStudio(t, func(t *testing.T, s *studio) {
		s.open(bridge.Spec{ID: "talk"})
		_, path := s.follow("talk")
		for _, node := range s.nodes {
			node.env.Host = restartedHost{node.env.Host}
		}
		s.expectState(path, stateLive, s.start("talk"))
		if _, again := s.follow("talk"); again != path {
			t.Error("the room has another link")
		}
	})
}
