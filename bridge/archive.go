package bridge

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// How long an archive waits, and is waited for.
const (
	archiveWait       = time.Second      // of who said something, for it to be kept
	archiveTimeout    = 15 * time.Second // of one try to keep it
	archiveBackoff    = 500 * time.Millisecond
	maxArchiveBackoff = 10 * time.Second
	archiveDrainTime  = 2 * time.Second // to keep what is left when the room is over
)

// archive keeps the chat of one room for the next process (LocalConfig.History). The
// room puts in what was said and never waits; a goroutine of the archive writes it, in
// that order, again and again while the database is away. Of more than there is place
// for, the oldest is given up.
type archive struct {
	history History
	log     *slog.Logger
	count   *counters
	wake    chan struct{} // capacity 1

	mu     sync.Mutex
	queue  []*entry // the first one is being written
	bytes  int
	behind bool      // the database is slow: nobody waits for it
	until  time.Time // when what is left is given up; zero: the room goes on
}

// entry is one change of the history.
type entry struct {
	change func(context.Context, History) error
	size   int
	done   chan struct{} // closed when it is kept, or given up
}

// put queues a change and returns a function that waits until it is stored. It returns nil
// while the database is too slow to wait for.
func (a *archive) put(size int, change func(context.Context, History) error) func(context.Context) {
	e := &entry{change: change, size: size, done: make(chan struct{})}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.queue = append(a.queue, e)
	a.bytes += size
	for len(a.queue) > 2 && (len(a.queue) > MaxKeepChat || a.bytes > maxChatBytes) {
		a.lose(a.queue[1])
		a.queue = append(a.queue[:1:1], a.queue[2:]...)
	}
	a.signal()
	if a.behind {
		return nil
	}
	return func(ctx context.Context) { a.await(ctx, e) }
}

func (a *archive) signal() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// await waits until a change is kept, but not for long.
func (a *archive) await(ctx context.Context, e *entry) {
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

// lose gives up a change. The mutex is held.
func (a *archive) lose(e *entry) {
	a.bytes -= e.size
	a.count.unkept.Add(1)
	close(e.done)
}

// end says that nothing more comes.
func (a *archive) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.until = time.Now().Add(archiveDrainTime)
	a.signal()
}

// run writes what is put in, until the end.
func (a *archive) run() {
	for {
		a.mu.Lock()
		var next *entry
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

// write keeps the first change, or gives it up.
func (a *archive) write(e *entry) {
	err := a.try(e)
	for pause := archiveBackoff; CodeOf(err) == Unavailable && a.pause(pause); pause = min(2*pause, maxArchiveBackoff) {
		err = a.try(e)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.queue = a.queue[1:]
	a.behind = a.behind && len(a.queue) > 0
	if err != nil {
		a.log.Warn("cannot store chat history change; dropping it", "err", err)
		a.lose(e)
		return
	}
	a.bytes -= e.size
	close(e.done)
}

func (a *archive) try(e *entry) error {
	ctx, cancel := context.WithTimeout(context.Background(), archiveTimeout)
	defer cancel()
	return e.change(ctx, a.history)
}

// pause waits before the next try. It reports whether there is to be one.
func (a *archive) pause(d time.Duration) bool {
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
	case <-a.wake: // the end, or one more change; both can do with a try
	}
	return true
}
