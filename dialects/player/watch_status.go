package player

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

const (
	// statusLife is how long the viewers of a link share a read of the store.
	statusLife = 2 * time.Second
	// statusPatience is how long a request waits for that read before it uses the previous one.
	statusPatience = 250 * time.Millisecond
	// statusTimeout limits a read.
	statusTimeout = 5 * time.Second
	// outageLife is how long a stream stays readable while the store is unavailable.
	outageLife = 5 * time.Minute
	// lingerTime is how long the files of an ended stream are served, because the viewers are behind.
	lingerTime = 15 * time.Second
	// endedTime is how long a lasting link reports an ended stream. It then waits for the next one.
	endedTime = 3 * time.Hour
	// maxSearchedStreams is the number of a room's latest streams among which the shared one is found.
	maxSearchedStreams = 20
)

// The values of watchStatus.State.
const (
	stateWaiting = "waiting"
	stateLive    = "live"
	stateEnded   = "ended"
	stateRevoked = "revoked"
)

// watchStatus is the content of status.json.
type watchStatus struct {
	State string `json:"state"`
	Title string `json:"title,omitempty"`

	stream bridge.UUID // whose files the link opens; may be zero
}

// readStatus reads the state of a link. The stream of the previous status needs no second check, so it outlasts a
// failover of its room.
func (s *Service) readStatus(ctx context.Context, path bridge.Secret, previous watchStatus) (watchStatus, error) {
	link, err := s.loadWatchLink(ctx, path)
	if err != nil {
		return watchStatus{State: stateRevoked}, bridge.IgnoreCode(err, bridge.NotFound)
	}
	if revoked, err := s.env.Revocations.RevokedAt(ctx, link.issuer()); err != nil || !revoked.Equal(link.Revoked) {
		return watchStatus{State: stateRevoked}, err
	}
	stream, output, err := s.findWatchOutput(ctx, link)
	if err != nil {
		return watchStatus{}, err
	}
	status := watchStatus{State: stateWaiting, Title: previous.Title}
	if stream.IsZero() || stream != previous.stream {
		room, title, err := s.identifyRoom(ctx, link.ID)
		if err != nil || room != link.watchedRoom {
			return watchStatus{State: stateEnded, Title: previous.Title}, bridge.IgnoreCode(err, bridge.NotFound)
		}
		status.Title = title
	}
	switch age := time.Since(output.Ended); {
	case stream.IsZero():
	case output.State.Running():
		status.State, status.stream = stateLive, stream
	case age < lingerTime:
		status.State, status.stream = stateEnded, stream
	case age < endedTime && output.Ended.After(link.Issued):
		status.State = stateEnded
	}
	return status, nil
}

// findWatchOutput returns the latest Watch output under the link's room name, and its stream. The ID is zero if there is none.
func (s *Service) findWatchOutput(ctx context.Context, link watchLink) (bridge.UUID, recording.Output, error) {
	all, _, err := s.env.Recorder.List(ctx, recording.Filter{Room: link.ID, Streams: true, Limit: maxSearchedStreams})
	for _, r := range all {
		i := slices.IndexFunc(r.Outputs, func(o recording.Output) bool { return o.Kind == recording.Watch })
		if i < 0 || r.Key != recording.SharedStream || r.Created.UnixMicro() < link.Since {
			continue
		}
		output := r.Outputs[i]
		if !r.State.Running() && output.State.Running() { // its node has failed
			output.State, output.Ended = bridge.OutputFailed, r.Updated
		}
		return r.ID, output, err
	}
	return bridge.UUID{}, recording.Output{}, err
}

// statusCache makes the store's load independent of the number of viewers. Only issued links have entries.
type statusCache struct {
	read func(ctx context.Context, path bridge.Secret, previous watchStatus) (watchStatus, error)

	mu      sync.Mutex
	entries map[bridge.Secret]*statusEntry
	closed  bool
	reads   sync.WaitGroup
}

type statusEntry struct {
	status    watchStatus
	confirmed time.Time     // the start of the latest successful read
	started   time.Time     // of the latest read
	done      chan struct{} // closed at the end of that read
	reading   bool
}

var errNoStatus = bridge.Errorf(bridge.Unavailable, "cannot check the link: the database is unavailable")

// get returns the status of a shared path.
func (c *statusCache) get(ctx context.Context, path bridge.Secret) (watchStatus, error) {
	e, was := c.refresh(path)
	if was.reading {
		wait := statusTimeout
		if time.Since(was.confirmed) < outageLife {
			wait = statusPatience - time.Since(was.started)
		}
		select {
		case <-was.done:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(e.confirmed) >= outageLife {
		return watchStatus{}, errNoStatus
	}
	return e.status, nil
}

// refresh starts a read if one is due, and returns the path's entry together with a copy.
func (c *statusCache) refresh(path bridge.Secret) (*statusEntry, statusEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[path]
	if e == nil {
		maps.DeleteFunc(c.entries, func(_ bridge.Secret, e *statusEntry) bool { return time.Since(e.started) > outageLife })
		e = &statusEntry{}
		c.entries[path] = e
	}
	if e.reading || c.closed || time.Since(e.started) < statusLife {
		return e, *e
	}
	e.reading, e.started, e.done = true, time.Now(), make(chan struct{})
	previous := e.status
	c.reads.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
		defer cancel()
		status, err := c.read(ctx, path, previous)
		c.mu.Lock()
		defer c.mu.Unlock()
		if err == nil {
			e.status, e.confirmed = status, e.started
		}
		e.reading = false
		close(e.done)
	})
	return e, *e
}

// Close waits for the reads of the store that have outlasted their requests.
func (s *Service) Close() {
	s.statuses.mu.Lock()
	s.statuses.closed = true
	s.statuses.mu.Unlock()
	s.statuses.reads.Wait()
}
