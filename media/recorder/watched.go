package recorder

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live/output"
)

// watchLinger is how long the files of a Watch output stay readable after its end, for viewers that are behind.
const watchLinger = 20 * time.Second

var errNoWatchFile = bridge.Errorf(bridge.NotFound, "the stream has no such file")

// watchedStreams holds the Watch outputs of this node, and its mirrors of those on other nodes. The zero value is usable.
type watchedStreams struct {
	mu      sync.RWMutex
	own     map[bridge.UUID]*ownWatch
	mirrors map[bridge.UUID]*mirror
}

// ownWatch is a Watch output that notes its end.
type ownWatch struct {
	*output.Watch
	stopped      atomic.Pointer[time.Time]
	isHandedOver atomic.Bool
}

// Close implements output.Output.
func (w *ownWatch) Close(ctx context.Context) {
	w.Watch.Close(ctx)
	w.stopped.Store(new(time.Now()))
}

// HandOver implements output.Output.
func (w *ownWatch) HandOver(ctx context.Context) {
	w.Watch.HandOver(ctx)
	w.isHandedOver.Store(true)
	w.stopped.Store(new(time.Now()))
}

func (w *ownWatch) hasExpired() bool {
	stopped := w.stopped.Load()
	return stopped != nil && time.Since(*stopped) > watchLinger
}

func (all *watchedStreams) add(id bridge.UUID, w *output.Watch) *ownWatch {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.own == nil {
		all.own = map[bridge.UUID]*ownWatch{}
	}
	all.own[id] = &ownWatch{Watch: w}
	return all.own[id]
}

// read returns a file of an own output, or nil. isOutdated marks the playlist that a successor continues.
func (all *watchedStreams) read(id bridge.UUID, name string) (data []byte, isOutdated bool) {
	all.mu.RLock()
	w := all.own[id]
	all.mu.RUnlock()
	if w == nil || w.hasExpired() {
		return nil, false
	}
	data, _ = w.ReadFile(name)
	return data, name == recording.WatchPlaylist && w.isHandedOver.Load()
}

// evict frees the memory of ended outputs and of unused mirrors.
func (all *watchedStreams) evict() {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.own, func(_ bridge.UUID, w *ownWatch) bool { return w.hasExpired() })
	maps.DeleteFunc(all.mirrors, func(_ bridge.UUID, m *mirror) bool { return time.Since(m.lastUse()) > watchLinger })
}

// findMirror creates the mirror if necessary. At maxMirrors, it replaces the one that was unused for the longest time.
func (all *watchedStreams) findMirror(s *Service, id bridge.UUID) *mirror {
	all.mu.Lock()
	defer all.mu.Unlock()
	if m := all.mirrors[id]; m != nil {
		return m
	}
	if all.mirrors == nil {
		all.mirrors = map[bridge.UUID]*mirror{}
	}
	if len(all.mirrors) >= maxMirrors {
		var idlest *mirror
		for _, m := range all.mirrors {
			if idlest == nil || m.lastUse().Before(idlest.lastUse()) {
				idlest = m
			}
		}
		delete(all.mirrors, idlest.id)
	}
	all.mirrors[id] = &mirror{service: s, id: id, used: time.Now()}
	return all.mirrors[id]
}

// ReadWatchFile implements recording.Streamer.
func (s *Service) ReadWatchFile(ctx context.Context, id bridge.UUID, name string) ([]byte, error) {
	own, isOutdated := s.watched.read(id, name)
	if own != nil && !isOutdated {
		return own, nil
	}
	var data []byte
	var err error = errNoWatchFile
	if s.cfg.Cluster != nil {
		data, err = s.watched.findMirror(s, id).read(ctx, name)
	}
	if err != nil && own != nil { // the successor has no segment yet
		return own, nil
	}
	return data, err
}

// serveWatch serves opWatch.
func (s *Service) serveWatch(r nodeRequest) ([]byte, error) {
	data, isOutdated := s.watched.read(r.ID, r.Path)
	if data == nil || isOutdated || r.Offset < 0 || r.Offset > int64(len(data)) {
		return nil, errNoWatchFile
	}
	return data[r.Offset:min(r.Offset+chunkSize, int64(len(data)))], nil
}
