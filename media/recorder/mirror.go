package recorder

import (
	"context"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live/output"
)

const (
	maxMirrors = 64
	// A mirror has the newest mirroredFiles, but no more than mirroredBytes. At the default bitrate they take 9 MB.
	mirroredFiles = 14
	mirroredBytes = 32 << 20
	// refreshInterval is how long a playlist, or the failure to fetch a file, is cached.
	refreshInterval = 400 * time.Millisecond
	fetchTimeout    = 3 * time.Second
	// staleLife is how long the last playlist replaces a missing one, as during a takeover.
	staleLife = 15 * time.Second
)

// mirror caches the Watch output of another node. Concurrent readers share each fetch. Only the files that a playlist has named
// are fetched, so that requests for other names cost the holder nothing.
type mirror struct {
	service *Service
	id      bridge.UUID

	mu       sync.Mutex
	used     time.Time
	playlist mirroredFile // its node is empty while the holder is unknown
	files    []*mirroredFile
	last     *fetch // of the playlist, that has succeeded
}

type mirroredFile struct {
	name  string
	node  bridge.NodeID
	fetch *fetch // the latest one; may be nil
}

// fetch is one transfer of a file. Its results are valid when done is closed.
type fetch struct {
	started time.Time
	done    chan struct{}
	data    []byte
	err     error
}

func (m *mirror) lastUse() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used
}

func (m *mirror) read(ctx context.Context, name string) ([]byte, error) {
	if name == recording.WatchPlaylist {
		return m.readPlaylist(ctx)
	}
	file := m.findFile(name)
	for asked := time.Now(); file == nil; file = m.findFile(name) { // the viewer may have a newer playlist from another node
		f, err := m.share(ctx, &m.playlist, m.fetchPlaylist)
		if err != nil {
			return nil, err
		}
		if m.findFile(name) == nil && (!f.started.Before(asked) || !bridge.Sleep(ctx, time.Until(f.started.Add(refreshInterval)))) {
			return nil, errNoWatchFile
		}
	}
	f, err := m.share(ctx, file, func(ctx context.Context) ([]byte, error) { return m.download(ctx, file.node, name) })
	if err != nil {
		return nil, err
	}
	return f.data, f.err
}

func (m *mirror) readPlaylist(ctx context.Context) ([]byte, error) {
	f, err := m.share(ctx, &m.playlist, m.fetchPlaylist)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if f.err == nil {
		m.last = f
	} else if m.last != nil && time.Since(m.last.started) < staleLife {
		f = m.last
	}
	return f.data, f.err
}

func (m *mirror) findFile(name string) *mirroredFile {
	m.mu.Lock()
	defer m.mu.Unlock()
	if i := slices.IndexFunc(m.files, func(f *mirroredFile) bool { return f.name == name }); i >= 0 {
		return m.files[i]
	}
	return nil
}

// share returns a file's completed fetch. If there is no current one, the caller performs it for all readers.
func (m *mirror) share(ctx context.Context, file *mirroredFile, get func(context.Context) ([]byte, error)) (*fetch, error) {
	m.mu.Lock()
	f := file.fetch
	isNew := f == nil || isClosed(f.done) && (f.err != nil || file == &m.playlist) && time.Since(f.started) >= refreshInterval
	if m.used = time.Now(); isNew {
		f = &fetch{started: time.Now(), done: make(chan struct{})}
		file.fetch = f
	}
	m.mu.Unlock()
	if isNew {
		ctx, cancel := context.WithTimeout(m.service.ctx, fetchTimeout)
		defer cancel()
		f.data, f.err = get(ctx)
		close(f.done)
	}
	select {
	case <-f.done:
		return f, nil
	case <-ctx.Done():
		return nil, errTimeout
	}
}

// fetchPlaylist reads the store only if the holder is unknown or has no playlist. share serializes its calls.
func (m *mirror) fetchPlaylist(ctx context.Context) ([]byte, error) {
	if m.playlist.node == "" {
		e, err := m.service.getEntry(ctx, m.id)
		if err != nil {
			return nil, err
		}
		if !e.IsStream() || !slices.Contains(m.service.otherNodes(), e.Node) {
			return nil, errNoWatchFile
		}
		m.playlist.node = e.Node
	}
	data, err := m.download(ctx, m.playlist.node, recording.WatchPlaylist)
	if err != nil {
		m.playlist.node = ""
		return nil, err
	}
	names, err := output.ListFiles(recording.WatchPlaylist, data)
	m.addFiles(names, m.playlist.node)
	return data, err
}

// addFiles makes the files of the current playlist the newest ones, and evicts the oldest.
func (m *mirror) addFiles(names []string, node bridge.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range names {
		file := &mirroredFile{name: name, node: node}
		if i := slices.IndexFunc(m.files, func(f *mirroredFile) bool { return f.name == name }); i >= 0 {
			file = m.files[i]
			m.files = slices.Delete(m.files, i, i+1)
		}
		m.files = append(m.files, file)
	}
	m.files = slices.Delete(m.files, 0, max(0, len(m.files)-mirroredFiles))
	size := 0
	for _, file := range slices.Backward(m.files) {
		if f := file.fetch; f != nil && isClosed(f.done) {
			if size += len(f.data); size > mirroredBytes {
				file.fetch = nil
			}
		}
	}
}

func (m *mirror) download(ctx context.Context, node bridge.NodeID, name string) (data []byte, err error) {
	for len(data) < mirroredBytes {
		chunk, err := m.service.cfg.Cluster.Request(ctx, node, nodeRequest{ID: m.id, Op: opWatch, Path: name, Offset: int64(len(data))}.encode())
		if err != nil {
			return nil, err
		}
		if data = append(data, chunk...); len(chunk) < chunkSize {
			return data, nil
		}
	}
	return nil, bridge.Errorf(bridge.Unavailable, "the stream's segment is larger than %d bytes", mirroredBytes)
}
