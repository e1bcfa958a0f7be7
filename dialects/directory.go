package dialects

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

// The maximum age of a cached room list, and the timeout for building one.
const (
	listAge  = time.Second
	listTime = 10 * time.Second
)

// Directory lists rooms, and finds them for clients that identify a room by something other than its ID. That
// requires a list of all rooms, so one cached list serves all callers. A search without a match waits for the next
// list.
type Directory struct {
	host bridge.Host
	last atomic.Pointer[listing]
}

// listing is a cached room list.
type listing struct {
	begun time.Time
	done  chan struct{} // closed when rooms and err are set
	rooms []bridge.Info
	err   error
}

// NewDirectory returns a Directory of a host's listed rooms.
func NewDirectory(h bridge.Host) *Directory { return &Directory{host: h} }

// List returns the rooms as they were at most a second ago.
func (d *Directory) List(ctx context.Context) ([]bridge.Info, error) {
	l, err := d.list(ctx)
	if err != nil {
		return nil, err
	}
	return slices.Clip(l.rooms), nil
}

// ListForClients is List with only the rooms that any client may find.
func (d *Directory) ListForClients(ctx context.Context) ([]bridge.Info, error) {
	all, err := d.List(ctx)
	return slices.DeleteFunc(slices.Clone(all), func(r bridge.Info) bool { return !r.IsListedForClients() }), err
}

// Renew invalidates the cache. Call it after a client has created or ended a room.
func (d *Directory) Renew() { d.last.Store(nil) }

// Find returns the rooms that match. The result may include rooms that have just ended.
func (d *Directory) Find(ctx context.Context, match func(bridge.Info) bool) (found []bridge.Info, err error) {
	old := d.last.Load()
	for {
		l, err := d.list(ctx)
		if err != nil {
			return nil, err
		}
		for _, r := range l.rooms {
			if match(r) {
				found = append(found, r)
			}
		}
		if len(found) > 0 || l != old {
			return found, nil
		}
		if err := wait(ctx, listAge-time.Since(l.begun)); err != nil { // the room may be newer than the list
			return nil, err
		}
	}
}

// list returns the cached list, and refreshes it if it is too old.
func (d *Directory) list(ctx context.Context) (*listing, error) {
	l := d.last.Load()
	for l == nil || time.Since(l.begun) >= listAge {
		next := &listing{begun: time.Now(), done: make(chan struct{})}
		if d.last.CompareAndSwap(l, next) {
			next.load(ctx, d.host)
			return next, next.err // it may have taken longer than listAge
		}
		l = d.last.Load()
	}
	select {
	case <-l.done:
		return l, l.err
	case <-ctx.Done():
		return nil, errListTimeout(ctx)
	}
}

// load fetches the rooms. It ignores ctx's cancellation, because other callers wait for the same list.
func (l *listing) load(ctx context.Context, h bridge.Host) {
	defer close(l.done)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), listTime)
	defer cancel()
	l.rooms, l.err = h.List(ctx)
}

func wait(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return errListTimeout(ctx)
	}
}

func errListTimeout(ctx context.Context) error {
	return &bridge.Error{Code: bridge.Unavailable, Msg: "listing the rooms timed out", Err: ctx.Err()}
}
