// Package timeline stores the public chat, the captions, the speakers and the cuts of recordings, for their player.
package timeline

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/recorder/capture"
)

const (
	// writeInterval is the minimum time between two writes of a capture's notes.
	writeInterval = time.Second
	// retryTime is how long the notes of an ended capture wait for an unavailable store.
	retryTime = time.Hour
	// closeTimeout is how long Close waits for the store.
	closeTimeout = 2 * time.Second
	// batchSize is the number of notes in one transaction, so that other writers do not wait long.
	batchSize = 500
)

// Config holds the dependencies of a Service.
type Config struct {
	Store recording.Timelines
	Log   *slog.Logger
	// ReadRoom is bridge.ReadRoom.
	ReadRoom func(context.Context, bridge.RoomID) (bridge.Snapshot, error)
	// RevokeStarter is called, until it succeeds, if a meeting continues after the recording's starter was kicked.
	RevokeStarter func(context.Context, recording.Recording) error
}

// Service writes the timelines of one node's recordings. A nil Service stores nothing.
type Service struct {
	cfg     Config
	ctx     context.Context
	cancel  context.CancelFunc
	writers sync.WaitGroup
	dropped atomic.Uint64
}

// New returns a Service. The caller must call Close.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close stores the remaining notes. All followers must have been closed.
func (s *Service) Close() {
	defer time.AfterFunc(closeTimeout, s.cancel).Stop()
	s.writers.Wait()
	s.cancel()
}

// Dropped returns the number of notes that exceeded the size limit or could not be stored.
func (s *Service) Dropped() uint64 { return s.dropped.Load() }

// Save replaces a recording's speakers, spans and gaps. If cut is false, its main file still has the pauses.
func (s *Service) Save(ctx context.Context, id bridge.UUID, t *capture.Timeline, cut bool) error {
	if s == nil || t == nil || len(t.Spans) == 0 {
		return nil
	}
	var notes []recording.Note
	add := func(n recording.Note) {
		n.ID = strconv.Itoa(len(notes))
		notes = append(notes, n)
	}
	if first, last := t.Spans[0], t.Spans[len(t.Spans)-1]; !cut {
		add(recording.Note{Kind: recording.SpanNote, At: first.Start, Length: last.Start.Sub(first.Start) + last.Length})
	}
	turns := t.Speakers
	for _, span := range t.Spans {
		if cut {
			add(recording.Note{Kind: recording.SpanNote, At: span.Start, Length: span.Length})
		}
		for ; len(turns) > 0 && turns[0].At < span.At+span.Length; turns = turns[1:] {
			add(recording.Note{Kind: recording.SpeakerNote, At: span.Start.Add(turns[0].At - span.At), Participant: turns[0].Participant, Name: turns[0].Name})
		}
	}
	for i, gap := range t.Gaps {
		notes = append(notes, recording.Note{ID: "gap " + strconv.Itoa(i), Kind: recording.GapNote, At: gap.Start, Length: gap.Length, Text: gap.Track})
	}
	return s.write(ctx, id, change{[]recording.NoteFilter{{Kind: recording.GapNote}, {Kind: recording.SpanNote}, {Kind: recording.SpeakerNote}}, notes})
}

// SaveNames stores the names of the participants with losses. The first name of each participant stays.
func (s *Service) SaveNames(ctx context.Context, r recording.Recording, losses []capture.LossReport) error {
	if s == nil {
		return nil
	}
	var c change
	for _, l := range losses {
		if l.Name != "" { // At precedes any erasure during the recording
			c.add = append(c.add, recording.Note{
				ID: "name " + l.Participant.String(), Kind: recording.NameNote, At: r.Created, Participant: l.Participant, User: l.User, Name: l.Name,
			})
		}
	}
	return s.write(ctx, r.ID, c)
}

// change holds the arguments of recording.Timelines.Update.
type change struct {
	remove []recording.NoteFilter
	add    []recording.Note
}

// merge appends a later change.
func (c *change) merge(later change) {
	for _, f := range later.remove {
		if c.add = slices.DeleteFunc(c.add, f.Matches); !slices.Contains(c.remove, f) {
			c.remove = append(c.remove, f)
		}
	}
	c.add = append(c.add, later.add...)
}

// write stores a change. It can be repeated after a failure.
func (s *Service) write(ctx context.Context, id bridge.UUID, c change) error {
	for len(c.remove)+len(c.add) > 0 {
		n := min(len(c.add), batchSize)
		if err := s.cfg.Store.Update(ctx, id, c.remove, c.add[:n]); err != nil {
			return err
		}
		c = change{add: c.add[n:]}
	}
	return nil
}

// writer stores the changes of one capture, so that the capture never waits for the store.
type writer struct {
	service *Service
	rec     recording.Recording
	revoke  atomic.Bool // Config.RevokeStarter is due
	ended   chan struct{}

	mu      sync.Mutex
	pending change
}

func (w *writer) queue(c change) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pending.merge(c)
}

// flush stores the pending changes. After a temporary failure they stay pending.
func (w *writer) flush(ctx context.Context) error {
	if w.revoke.Load() {
		if err := w.service.cfg.RevokeStarter(ctx, w.rec); err != nil {
			return err
		}
		w.revoke.Store(false)
	}
	w.mu.Lock()
	c := w.pending
	w.pending = change{}
	w.mu.Unlock()
	err := w.service.write(ctx, w.rec.ID, c)
	if err == nil || bridge.CodeOf(err) == bridge.NotFound { // the recording was deleted
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	c.merge(w.pending)
	w.pending = c
	return err
}

// run calls finish after the capture has ended, and before the last write.
func (w *writer) run(finish func(context.Context)) {
	tick := time.NewTicker(writeInterval)
	defer tick.Stop()
	for running := true; running; {
		select {
		case <-tick.C:
			_ = w.flush(w.service.ctx) // the next tick retries
		case <-w.ended:
			running = false
		}
	}
	finish(w.service.ctx)
	ctx, cancel := context.WithTimeout(w.service.ctx, retryTime)
	defer cancel()
	for err := w.flush(ctx); err != nil; err = w.flush(ctx) {
		select {
		case <-tick.C:
		case <-ctx.Done():
			w.service.dropped.Add(uint64(len(w.pending.add)))
			w.service.cfg.Log.Warn("storing the chat and captions of a recording failed", "recording", w.rec.ID, "err", err)
			return
		}
	}
}
