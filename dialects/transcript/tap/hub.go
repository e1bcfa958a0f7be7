// Package tap records the signalling of a running node as transcripts: a dialect or a room into files, or one
// participant into a live view. It also lists failed connections.
//
// A connection only copies its frames into the queue of each tap that selects it. Parsing, redacting secrets and
// writing happen in the tap's goroutine, so no client waits for a disk or a dashboard. A tap that cannot keep up
// stops and reports the reason; it never leaves gaps.
//
// A room's tap also collects the whole meeting. Its events contain secrets, so each node holds them in memory until the
// tap stops. One node then fetches and orders them, and writes one transcript.
package tap

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/transcript/quirks"
)

// Config holds the keys of the "transcripts" configuration section. Sizes are in bytes.
type Config struct {
	Dir                   string
	FileSize, TotalSize   int64
	Taps, Buffer, History int
	Live, VerbatimChat    bool
	Log                   *slog.Logger
}

// Stats counts taps.
type Stats struct{ Running, Refused, Stopped int64 }

// Hub owns the taps of a node. It implements admin.Taps, and is safe for concurrent use.
type Hub struct {
	frames frameCache

	cfg              Config
	folder           *folder
	running          atomic.Pointer[[]*tap] // read for every frame; replaced under mu
	refused, stopped atomic.Int64
	writers          sync.WaitGroup
	site             Site
	epoch            time.Time // the origin of the times in a meetingLog

	mu           sync.Mutex
	closed       bool
	dialects     []string
	fileTaps     []*tap                 // running, or stopped by a limit and not yet switched off
	meetings     map[string]*meetingLog // by room
	participants map[string]*conn
	failures     []admin.FailedConnection
}

// New returns a hub without taps. The caller must close it.
func New(cfg Config) *Hub {
	if !cfg.Live {
		cfg.History = 0
	}
	h := &Hub{cfg: cfg, folder: &folder{cfg: cfg, writing: map[string]bool{}}, participants: map[string]*conn{}}
	h.epoch, h.meetings = time.Now(), map[string]*meetingLog{}
	h.running.Store(&[]*tap{})
	return h
}

// Observer returns the observer for a dialect's Env.
func (h *Hub) Observer(dialect string) dialects.Observer {
	h.mu.Lock()
	defer h.mu.Unlock()
	if dialect != quirks.Lobby {
		h.dialects = append(h.dialects, dialect)
	}
	return observer{h, dialect}
}

// Close stops all taps and waits until their files are complete.
func (h *Hub) Close() error {
	h.mu.Lock()
	h.closed = true
	h.mu.Unlock()
	for _, t := range *h.running.Load() {
		t.stop(nil)
	}
	h.writers.Wait()
	h.closeMeetings()
	return nil
}

// Stats returns the counters.
func (h *Hub) Stats() Stats {
	return Stats{Running: int64(h.countTaps()), Refused: h.refused.Load(), Stopped: h.stopped.Load()}
}

// countTaps returns the number of running taps. The log of a meeting is part of its room's tap.
func (h *Hub) countTaps() (n int) {
	for _, t := range *h.running.Load() {
		if t.meeting == nil {
			n++
		}
	}
	return n
}

// Record implements admin.Taps for this node. When it switches a tap off, it waits until the files are complete.
func (h *Hub) Record(of admin.Selection, on bool) error {
	_, err := h.record(context.Background(), admin.TapRequest{Selection: of, On: on}, nil)
	return err
}

// RecordMeeting implements admin.MeetingTaps.
func (h *Hub) RecordMeeting(ctx context.Context, q admin.TapRequest) (admin.TapResult, error) {
	var others []bridge.NodeID
	if h.site.Cluster != nil {
		others = h.site.Cluster.OtherNodes()
	}
	return h.record(context.WithoutCancel(ctx), q, others) // a client that gives up must not lose the meeting
}

func (h *Hub) record(ctx context.Context, q admin.TapRequest, others []bridge.NodeID) (none admin.TapResult, _ error) {
	if q.Selection == (admin.Selection{}) {
		return none, bridge.Errorf(bridge.BadRequest, "nothing selected for a transcript: specify a dialect, a room or both")
	}
	if q.Room != "" {
		id, err := bridge.Normalize(q.Room)
		if err != nil {
			return none, err
		}
		q.Room = string(id)
	}
	switch err := h.recordFiles(q.Selection, q.On); {
	case err != nil || q.Dialect != "" || h.cfg.Dir == "":
		return none, err
	case q.On:
		return h.startMeeting(ctx, q.Room, others), nil
	}
	return h.finishMeeting(ctx, q, others)
}

// recordFiles starts or stops the files of each dialect.
func (h *Hub) recordFiles(of admin.Selection, on bool) error {
	if on {
		return h.start(of)
	}
	h.mu.Lock()
	t := h.findTap(of)
	h.fileTaps = without(h.fileTaps, t)
	h.mu.Unlock()
	if t != nil {
		t.stop(nil)
		<-t.done
	}
	return nil
}

func (h *Hub) start(of admin.Selection) error {
	if err := h.folder.prepare(); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if of.Dialect != "" && !slices.Contains(h.dialects, of.Dialect) {
		return bridge.Errorf(bridge.NotFound, "dialect %q is not enabled on this node; enabled: %s", of.Dialect, strings.Join(h.dialects, ", "))
	}
	old := h.findTap(of)
	if old != nil && old.failure() == "" {
		return nil
	}
	t := newTap(of, h.cfg.Buffer)
	if err := h.add(t); err != nil {
		return err
	}
	h.fileTaps = append(without(h.fileTaps, old), t)
	if len(h.fileTaps) > h.cfg.Taps {
		h.fileTaps = slices.DeleteFunc(h.fileTaps, func(t *tap) bool { return t.failure() != "" })
	}
	h.cfg.Log.Info("transcript tap started", "dialect", of.Dialect, "room", of.Room)
	title := "all clients of a node"
	if of.Room != "" {
		title = "the clients in room " + of.Room
	}
	h.writers.Go(func() {
		h.run(t, newWriter(title, h.cfg.VerbatimChat, func(dialect string) (output, error) { return h.folder.create(dialect, of.Room) }))
	})
	return nil
}

// findTap returns the tap with the given selection, or nil. h.mu must be held.
func (h *Hub) findTap(of admin.Selection) *tap {
	for _, t := range h.fileTaps {
		if t.of == of {
			return t
		}
	}
	return nil
}

// add starts delivering events to a tap. h.mu must be held.
func (h *Hub) add(t *tap) error {
	running := *h.running.Load()
	switch {
	case h.closed:
		return bridge.Errorf(bridge.Unavailable, "the node is stopping")
	case t.meeting == nil && h.countTaps() >= h.cfg.Taps:
		h.refused.Add(1)
		return bridge.Errorf(bridge.TooMany, "too many taps and live views (%d running); stop one or raise transcripts.taps", h.countTaps())
	}
	running = append(slices.Clone(running), t)
	h.running.Store(&running)
	return nil
}

func without(all []*tap, t *tap) []*tap {
	return slices.DeleteFunc(slices.Clone(all), func(x *tap) bool { return x == t })
}

// run writes the events of a tap until it stops.
func (h *Hub) run(t *tap, w *writer) {
	defer close(t.done)
	write := w.write
	if t.of.Room != "" {
		write = newRoomFilter(t.of.Room, h.cfg.Buffer, w.write).handleEvent
	}
	err := t.drain(write)
	t.stop(errors.Join(err, w.close()))
	if why := t.failure(); why != "" {
		h.stopped.Add(1)
		h.cfg.Log.Warn("transcript tap stopped", "dialect", t.of.Dialect, "room", t.of.Room, "reason", why)
	}
	h.remove(t)
}

// remove stops delivering events to a tap.
func (h *Hub) remove(t *tap) {
	h.mu.Lock()
	defer h.mu.Unlock()
	running := without(*h.running.Load(), t)
	h.running.Store(&running)
}

// Watch implements admin.Taps.
func (h *Hub) Watch(ctx context.Context, participant string, to io.Writer) error {
	if !h.cfg.Live {
		return bridge.Errorf(bridge.NotSupported, "the live view of signalling is disabled on this node: set transcripts.live")
	}
	h.mu.Lock()
	c := h.participants[participant]
	h.mu.Unlock()
	if c == nil {
		return errNotHere()
	}
	t := newTap(admin.Selection{Dialect: c.dialect}, h.cfg.Buffer+h.cfg.History)
	if err := c.watch(t); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { t.stop(nil) })()
	h.run(t, newWriter("one client", h.cfg.VerbatimChat, func(string) (output, error) { return &live{to: to, left: h.cfg.FileSize}, nil }))
	return nil
}

// HasClient reports whether Watch would find a participant.
func (h *Hub) HasClient(participant string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.participants[participant] != nil
}

func errNotHere() error {
	return bridge.Errorf(bridge.NotFound, "the participant is not connected")
}

// Transcripts implements admin.Taps.
func (h *Hub) Transcripts() (admin.Transcripts, error) {
	files, err := h.folder.list()
	h.mu.Lock()
	defer h.mu.Unlock()
	all := admin.Transcripts{Enabled: h.cfg.Dir != "", Dialects: slices.Clone(h.dialects), Recordings: []admin.Tap{}, Files: files}
	for _, t := range h.fileTaps {
		all.Recordings = append(all.Recordings, admin.Tap{Selection: t.of, Since: t.since, Stopped: t.failure()})
	}
	return all, err
}

// Open implements admin.Taps.
func (h *Hub) Open(name string) (io.ReadCloser, error) { return h.folder.open(name) }

// Expire deletes the complete transcripts that were last written before a time, and returns their number.
func (h *Hub) Expire(before time.Time) (int64, error) { return h.folder.expire(before) }

// Remove implements admin.Taps.
func (h *Hub) Remove(name string) error { return h.folder.remove(name) }
