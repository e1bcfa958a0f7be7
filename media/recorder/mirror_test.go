package recorder

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live/output"
	"dragoman/media/live/output/outputtest"
)

// watchHolder is the cluster and the store of a node that mirrors the Watch output of another one.
type watchHolder struct {
	recording.Store
	Cluster
	holder *Service

	mu      sync.Mutex
	isDown  bool
	fetches map[string]int // by name; "store" counts the reads of the entry
}

func (h *watchHolder) note(name string) (isDown bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.fetches[name]++
	return h.isDown
}

func (h *watchHolder) Get(_ context.Context, id bridge.UUID) (recording.Entry, error) {
	h.note("store")
	return recording.Entry{Recording: recording.Recording{ID: id, Node: "holder", Request: streamOf(watchOutput)}}, nil
}

func (h *watchHolder) OtherNodes() []bridge.NodeID { return []bridge.NodeID{"holder"} }

func (h *watchHolder) Request(_ context.Context, _ bridge.NodeID, request []byte) ([]byte, error) {
	var r nodeRequest
	_ = json.Unmarshal(request, &r)
	time.Sleep(10 * time.Millisecond) // virtual time
	if r.Offset == 0 && h.note(r.Path) {
		return nil, errNodeDown
	}
	return h.holder.serveWatch(r)
}

// startMirroring returns a node without the output, and a function that extends the output to a time.
func startMirroring(t *testing.T, id bridge.UUID) (*Service, *watchHolder, *ownWatch, func(until time.Duration)) {
	h := &watchHolder{holder: &Service{}, fetches: map[string]int{}}
	watch, at := h.holder.watched.add(id, output.StartWatch(output.Options{Format: outputtest.Format})), time.Duration(0)
	t.Cleanup(func() { watch.Close(context.Background()) })
	return &Service{cfg: Config{Cluster: h, Store: h}, ctx: t.Context()}, h, watch, func(until time.Duration) {
		for _, f := range outputtest.Frames(outputtest.Format, at, until) {
			if f.Key { // so that a segment has several chunks
				f.NALUs = append(f.NALUs, append([]byte{0x65}, bytes.Repeat([]byte{1}, 2*chunkSize)...))
			}
			watch.Write(f)
			synctest.Wait()
		}
		at = until
	}
}

func TestViewersShareEachFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id := bridge.NewUUID()
		s, h, watch, extend := startMirroring(t, id)
		const rounds = 20
		for round := range rounds {
			extend(time.Duration(2*round+3) * time.Second)
			playlist, _ := watch.ReadFile(recording.WatchPlaylist)
			names, _ := output.ListFiles(recording.WatchPlaylist, playlist)
			var viewers sync.WaitGroup
			for i := range 100 {
				viewers.Go(func() { // the viewer has its playlist from another node
					for _, name := range []string{names[len(names)-1], names[0], recording.WatchPlaylist, fmt.Sprint("guess-", i)} {
						want, _ := watch.ReadFile(name)
						if got, err := s.ReadWatchFile(t.Context(), id, name); !bytes.Equal(got, want) || want == nil && bridge.CodeOf(err) != bridge.NotFound {
							t.Errorf("%s has %d bytes, want %d: %v", name, len(got), len(want), err)
						}
					}
				})
			}
			viewers.Wait()
		}
		playlists := h.fetches[recording.WatchPlaylist]
		delete(h.fetches, recording.WatchPlaylist)
		for name, n := range h.fetches {
			if n != 1 {
				t.Errorf("%s was read %d times", name, n)
			}
		}
		if kept := len(s.watched.mirrors[id].files); playlists > 2*rounds || len(h.fetches) != rounds+2 || kept > mirroredFiles {
			t.Errorf("%d playlists and %d other reads; %d files are cached", playlists, len(h.fetches), kept)
		}
	})
}

func TestPlaylistOutlastsOutageAndEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id := bridge.NewUUID()
		s, h, watch, extend := startMirroring(t, id)
		want := func(after time.Duration, text string, code bridge.Code) {
			t.Helper()
			time.Sleep(after) // virtual time
			if got, err := s.ReadWatchFile(t.Context(), id, recording.WatchPlaylist); !bytes.Contains(got, []byte(text)) || bridge.CodeOf(err) != code {
				t.Errorf("got %q, %v", got, err)
			}
		}
		want(0, "", bridge.NotFound)
		extend(3 * time.Second)
		want(refreshInterval, ".m4s", 0)
		h.isDown = true
		want(time.Second, ".m4s", 0)
		want(staleLife, "", bridge.Unavailable)
		h.isDown = false
		watch.Close(t.Context())
		want(watchLinger-time.Second, "#EXT-X-ENDLIST", 0)
		want(staleLife, "", bridge.NotFound)
		time.Sleep(2 * watchLinger) // virtual time
		h.holder.watched.evict()
		if s.watched.evict(); len(s.watched.mirrors)+len(h.holder.watched.own) > 0 {
			t.Error("the files are still in memory")
		}
		for range 2 * maxMirrors {
			_, _ = s.ReadWatchFile(t.Context(), bridge.NewUUID(), recording.WatchPlaylist)
		}
		if n := len(s.watched.mirrors); n != maxMirrors {
			t.Errorf("%d mirrors", n)
		}
	})
}
