package bridge

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// Timeouts of the chat archive.
const (
	archiveWait       = time.Second      // how long a sender waits for its message to be stored
	archiveTimeout    = 15 * time.Second // for one write attempt
	archiveBackoff    = 500 * time.Millisecond
	maxArchiveBackoff = 10 * time.Second
	archiveDrainTime  = 2 * time.Second // for the remaining writes after the room has ended
)

// archive persists the chat of one room (LocalConfig.History). The room enqueues changes and never blocks. A
// goroutine writes them in order and retries while the database is unavailable. When the queue is full, the oldest
// change is dropped.
type archive struct {
	history History
	name    RoomID // in history; owned by the room's loop, so a change has a copy
	log     *slog.Logger
	count   *counters
	wake    chan struct{} // capacity 1

	mu     sync.Mutex
	queue  []*archiveEntry // the first entry is being written
	bytes  int
	behind bool      // the database is slow, so senders do not wait for it
	until  time.Time // deadline for the remaining writes; zero while the room runs
}

// archiveEntry is one queued change of the history.
type archiveEntry struct {
	change func(context.Context, History) error
	size   int
	done   chan struct{} // closed when the change is stored or dropped
}

// enqueue queues a change and returns a function that waits until it is stored. It returns nil while the database
// is too slow to wait for.
func (a *archive) enqueue(size int, change func(context.Context, History) error) func(context.Context) {
	e := &archiveEntry{change: change, size: size, done: make(chan struct{})}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.queue = append(a.queue, e)
	a.bytes += size
	for len(a.queue) > 2 && (len(a.queue) > MaxKeepChat || a.bytes > maxChatBytes) {
		a.drop(a.queue[1])
		a.queue = append(a.queue[:1:1], a.queue[2:]...)
	}
	a.signal()
	if a.behind {
		return nil
	}
	return func(ctx context.Context) { a.awaitStored(ctx, e) }
}

func (a *archive) signal() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// awaitStored waits until a change is stored, for at most archiveWait.
func (a *archive) awaitStored(ctx context.Context, e *archiveEntry) {
	t := time.NewTimer(archiveWait)
	defer t.Stop()
	select {
	case <-e.done:
	case <-ctx.Done():
	case <-t.C:
		a.mu.Lock()
		defer a.mu.Unlock()
		if len(a.queue) > 0 && !a.behind {
			a.behind = true
			a.log.Warn("storing chat messages is delayed: the database is slow")
		}
	}
}

// drop discards a change. The caller holds the mutex.
func (a *archive) drop(e *archiveEntry) {
	a.bytes -= e.size
	a.count.unkept.Add(1)
	close(e.done)
}

// isTemporary reports whether the chat is deleted when the meeting ends. a may be nil.
func (a *archive) isTemporary() bool {
	return a != nil && strings.HasPrefix(string(a.name), MeetingChat)
}

// clearing returns the change that deletes all messages. a may be nil.
func (a *archive) clearing() func(context.Context, History) error {
	if a == nil {
		return nil
	}
	name := a.name
	return func(ctx context.Context, h History) error { return h.Clear(ctx, name) }
}

// appending returns the change that stores a message. a may be nil.
func (a *archive) appending(said Said, most int) func(context.Context, History) error {
	if a == nil {
		return nil
	}
	name := a.name
	return func(ctx context.Context, h History) error { return h.Append(ctx, name, said, most) }
}

// stop signals that no further changes will be queued. If discard is set, a temporary chat is deleted.
func (a *archive) stop(discard bool) {
	if discard && a.isTemporary() {
		a.enqueue(0, a.clearing())
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.until = time.Now().Add(archiveDrainTime)
	a.signal()
}

// run writes the queued changes until the archive is stopped and empty.
func (a *archive) run() {
	for {
		a.mu.Lock()
		var next *archiveEntry
		if len(a.queue) > 0 {
			next = a.queue[0]
		}
		over := !a.until.IsZero()
		a.mu.Unlock()
		switch {
		case next != nil:
			a.write(next)
		case over:
			return
		default:
			<-a.wake
		}
	}
}

// write stores the first queued change, or drops it if that fails permanently.
func (a *archive) write(e *archiveEntry) {
	err := a.tryWrite(e)
	if CodeOf(err) == Internal { // a connection that breaks during a query has this code too
		err = a.tryWrite(e)
	}
	for pause := archiveBackoff; CodeOf(err) == Unavailable && a.waitToRetry(pause); pause = min(2*pause, maxArchiveBackoff) {
		err = a.tryWrite(e)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.queue = a.queue[1:]
	a.behind = a.behind && len(a.queue) > 0
	if err != nil {
		a.log.Warn("cannot store chat history change; dropping it", "err", err)
		a.drop(e)
		return
	}
	a.bytes -= e.size
	close(e.done)
}

func (a *archive) tryWrite(e *archiveEntry) error {
	ctx, cancel := context.WithTimeout(context.Background(), archiveTimeout)
	defer cancel()
	return e.change(ctx, a.history)
}

// waitToRetry waits before the next attempt. It returns false if the deadline has passed.
func (a *archive) waitToRetry(d time.Duration) bool {
	a.mu.Lock()
	until := a.until
	a.mu.Unlock()
	if !until.IsZero() {
		d = min(d, time.Until(until))
	}
	if d <= 0 {
		return false
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-a.wake: // the archive was stopped or has a new change; retry now in both cases
	}
	return true
}
