package output

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"time"

	"dragoman/bridge/recording"
)

const (
	watchSegment = 2 * time.Second
	watchWindow  = 6
	// watchRetained segments are in memory: one stays for the playlist's duration after its removal (RFC 8216, 6.2.2).
	watchRetained = 2*watchWindow + 1
)

// Watch holds the last segments of a stream in memory, as fragmented MP4. It is active from its first segment, and stays
// readable after Close.
//
// The names of its segments are random, so a cache may keep them. A successor needs no state of its predecessor: it derives
// the media sequence number from the time since Options.Epoch, and the discontinuity sequence number from the generation.
type Watch struct {
	*hls
	token    string
	playlist playlist
	retained []string

	filesMu sync.RWMutex
	files   map[string][]byte
}

// StartWatch starts an output.
func StartWatch(o Options) *Watch {
	w := &Watch{
		hls: newHLS(o, watchSegment), token: strings.ToLower(rand.Text()[:16]), files: map[string][]byte{},
		// Without the offset, players start three segments before the end, which can be more than 8 s behind.
		playlist: playlist{name: recording.WatchPlaylist, target: watchSegment, startOffset: -2 * watchSegment},
	}
	w.start(&mp4Muxer{format: o.Format}, w)
	return w
}

// ReadFile returns recording.WatchPlaylist or a file that it names. The result must not be modified.
func (w *Watch) ReadFile(name string) (data []byte, ok bool) {
	w.filesMu.RLock()
	defer w.filesMu.RUnlock()
	data, ok = w.files[name]
	return data, ok
}

func (w *Watch) publish(_ context.Context, e entry, header, data []byte) error {
	p := &w.playlist
	if generation := w.opts.Generation; header != nil && generation > 0 {
		// Each predecessor may have had a short first and last segment.
		p.sequence = int(max(e.date.Sub(w.opts.Epoch), 0)/watchSegment) + 3*generation
		p.discontinuities, e.isDiscontinuity = generation-1, true
	}
	e.name, e.header = fmt.Sprintf("%s-%d.m4s", w.token, p.sequence+len(p.entries)), w.token+"-init.mp4"
	p.add(e, watchWindow)

	w.filesMu.Lock()
	if header != nil {
		w.files[e.header] = header
	}
	w.files[e.name], w.files[p.name] = data, p.marshal()
	if w.retained = append(w.retained, e.name); len(w.retained) > watchRetained {
		delete(w.files, w.retained[0])
		w.retained = w.retained[1:]
	}
	w.filesMu.Unlock()

	w.update(func(s *Status) {
		s.activate()
		s.Segments, s.Bytes = s.Segments+1, s.Bytes+int64(len(header)+len(data))
	})
	return nil
}

func (w *Watch) conclude(_ context.Context, hasEnded bool) error {
	if p := &w.playlist; hasEnded && len(p.entries) > 0 {
		p.hasEnded = true
		w.filesMu.Lock()
		defer w.filesMu.Unlock()
		w.files[p.name] = p.marshal()
	}
	return nil
}
