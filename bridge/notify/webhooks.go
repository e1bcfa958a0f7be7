package notify

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Format is one kind of webhook with its receivers.
type Format struct {
	// Name identifies the format's queues in the store. It is empty for Dragoman's own format, whose messages
	// become the Data of an Event.
	Name      string
	Render    persist.WebhookFormat
	Receivers []Receiver
}

// Receiver is an endpoint of a Format.
type Receiver struct {
	Webhook
	// Sign sets the headers of each attempt. If it is nil, they are those of Standard Webhooks.
	Sign func(h http.Header, body []byte) error
	// SkipsRejected drops an event that keeps getting status 500 while the receiver accepts other events.
	SkipsRejected bool
}

// WebhookOptions holds the dependencies of Webhooks.
type WebhookOptions struct {
	Store persist.Webhooks
	Log   *slog.Logger
	// Running reports whether a room may be running on any node. Such a room is not reported as ended.
	Running func(context.Context, bridge.RoomID) bool
	// Trace is called before each request and may add headers. Attempts count from 1. May be nil.
	Trace     func(r *http.Request, e Event, attempt int) (done func(error))
	Transport http.RoundTripper // nil: TCP
	// Failovers is bridge.LocalConfig.Failovers. May be nil.
	Failovers func() uint64
}

// WebhookStats holds the metrics of Webhooks.
type WebhookStats struct {
	Sent    uint64
	Retried uint64 // failed attempts that will be repeated
	Failed  uint64 // events dropped after failed attempts
	Lost    uint64 // events dropped because a queue was full
	Queued  int64  // events in the store, of all nodes
	Gone    int64  // receivers that have responded with 410
}

// Webhooks reports the changes of this node's rooms to receivers, at least once and in order for each room.
//
// A roomWriter per room stores the room's state and the resulting events in one transaction. A dispatcher per
// receiver delivers the stored events, also those of other nodes. See README.md.
type Webhooks struct {
	opts   WebhookOptions
	log    *slog.Logger
	client *http.Client

	ctx      context.Context
	stop     context.CancelFunc
	started  chan struct{} // closed when outputs is set
	draining chan struct{} // closed when no further events will be queued
	outputs  []output

	writers, dispatchers, tasks sync.WaitGroup

	mu      sync.Mutex
	unused  bool                          // there are no receivers
	running map[string]*roomWriter        // by instance ID
	latest  map[bridge.RoomID]*roomWriter // the writer that a room's next one waits for
	cache   recordCache

	maxUnstored, unstored       atomic.Int64 // changes that wait in memory
	sent, retried, failed, lost atomic.Uint64
}

// output is a Format with the dispatchers of its receivers.
type output struct {
	Format
	dispatchers []*dispatcher
}

// NewWebhooks returns a Webhooks that buffers the changes of rooms until Start.
func NewWebhooks(o WebhookOptions) *Webhooks {
	if o.Transport == nil {
		o.Transport = &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: time.Minute, MaxIdleConnsPerHost: maxSenders}
	}
	if o.Failovers == nil {
		o.Failovers = func() uint64 { return 0 }
	}
	w := &Webhooks{
		opts: o, log: o.Log, started: make(chan struct{}), draining: make(chan struct{}),
		running: map[string]*roomWriter{}, latest: map[bridge.RoomID]*roomWriter{},
		cache: recordCache{rooms: map[bridge.RoomID]*cachedRecord{}},
		client: &http.Client{
			Timeout: requestTimeout, Transport: o.Transport,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
	w.maxUnstored.Store(defaultHookQueue)
	w.ctx, w.stop = context.WithCancel(context.Background())
	return w
}

// Start starts reporting, and returns false if no format has a receiver. It must be called at most once.
func (w *Webhooks) Start(formats ...Format) bool {
	for _, f := range formats {
		out, sameURL := output{Format: f}, map[string]int{}
		for _, r := range f.Receivers {
			r.Queue, r.RetryFor = cmp.Or(r.Queue, defaultHookQueue), cmp.Or(r.RetryFor, defaultRetryFor)
			w.maxUnstored.Store(max(w.maxUnstored.Load(), int64(r.Queue)))
			sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s", f.Name, sameURL[r.URL], r.URL)) // a URL may contain a secret
			sameURL[r.URL]++
			d := newDispatcher(w, r, fmt.Sprintf("%x", sum[:12]))
			out.dispatchers = append(out.dispatchers, d)
			w.dispatchers.Go(func() { d.run(w.ctx) })
		}
		if len(out.dispatchers) > 0 {
			w.outputs = append(w.outputs, out)
		}
	}
	w.mu.Lock()
	w.unused = len(w.outputs) == 0
	w.mu.Unlock()
	close(w.started)
	w.tasks.Go(func() { w.prune(w.ctx) })
	if len(w.outputs) > 0 {
		w.tasks.Go(func() { w.maintain(w.ctx) })
		w.tasks.Go(func() { w.watchFailovers(w.ctx) })
	}
	return len(w.outputs) > 0
}

// closeStepTimeout bounds each of the two steps of Close.
const closeStepTimeout = 2 * time.Second

// Close stores the last changes, delivers the events that are due, and stops all goroutines. Call it after the
// rooms have ended. Another node or the next process delivers the remaining events.
func (w *Webhooks) Close() {
	select {
	case <-w.started:
	default:
		w.stop()
	}
	timeout := time.AfterFunc(closeStepTimeout, w.stop)
	defer timeout.Stop()
	w.writers.Wait()
	timeout.Reset(closeStepTimeout)
	close(w.draining)
	w.dispatchers.Wait()
	w.stop()
	w.tasks.Wait()
	w.client.CloseIdleConnections()
}

// Stats returns the current metrics. It must be called after Start.
func (w *Webhooks) Stats() WebhookStats {
	s := WebhookStats{Sent: w.sent.Load(), Retried: w.retried.Load(), Failed: w.failed.Load(), Lost: w.lost.Load()}
	for _, out := range w.outputs {
		for _, d := range out.dispatchers {
			s.Queued += d.queued.Load()
			if d.gone.Load() {
				s.Gone++
			}
		}
	}
	return s
}

// Post appends messages that are not changes of a room to the room's queues for a format. They are stored when it
// returns. It must be called after Start.
func (w *Webhooks) Post(ctx context.Context, format string, room bridge.RoomID, messages ...persist.WebhookMessage) error {
	return w.update(ctx, room, &author{}, func(r *persist.ReportedRoom) error {
		for _, out := range w.outputs {
			if out.Name == format {
				out.enqueue(r, room, false, out.newEvents(r, persist.RoomChange{Room: bridge.Info{ID: room}, At: time.Now()}, messages))
			}
		}
		return nil
	})
}

// PostOwn is Post for Dragoman's own format, and for a room that may have ended. It uses ID and Unlisted of the room, and
// waits for Start.
func (w *Webhooks) PostOwn(ctx context.Context, room bridge.Info, messages ...persist.WebhookMessage) error {
	select {
	case <-w.started:
	case <-ctx.Done():
		return ctx.Err()
	}
	i := slices.IndexFunc(w.outputs, func(o output) bool { return o.Name == "" })
	if i < 0 || len(messages) == 0 {
		return nil
	}
	return w.update(ctx, room.ID, &author{}, func(r *persist.ReportedRoom) error {
		out, ended := w.outputs[i], r.Number == 0
		out.enqueue(r, room.ID, room.Unlisted, out.newEvents(r, persist.RoomChange{Room: room, At: time.Now()}, messages))
		if ended { // the next room of this name counts from 1
			r.Number = 0
		}
		return nil
	})
}

// update changes a room's record, after restoring what a failover has lost of it. change sets the author's roster.
func (w *Webhooks) update(ctx context.Context, room bridge.RoomID, by *author, change func(*persist.ReportedRoom) error) error {
	return w.withRecord(ctx, room, func(c *cachedRecord) error {
		err := w.updateCached(ctx, room, c, by, change)
		if !errors.Is(err, errRewound) {
			return err
		}
		if err := w.restoreRecord(ctx, room, c); err != nil {
			return err
		}
		return w.updateCached(ctx, room, c, by, change)
	})
}

// updateCached changes a room's record and its cached state, or returns errRewound.
func (w *Webhooks) updateCached(ctx context.Context, room bridge.RoomID, c *cachedRecord, by *author, change func(*persist.ReportedRoom) error) error {
	var next *recordState
	err := w.updateStored(ctx, room, by.id, func(r *persist.ReportedRoom) error {
		if w.isRewound(c, r) {
			return errRewound
		}
		if err := change(r); err != nil {
			return err
		}
		next = c.state.next(r, *by)
		if by.id != "" {
			c.unconfirmed = next
		}
		return nil
	})
	if err == nil {
		w.confirm(c, next)
	}
	return err
}

// updateStored runs one transaction, and wakes the dispatchers if that has queued events.
func (w *Webhooks) updateStored(ctx context.Context, room bridge.RoomID, own string, change func(*persist.ReportedRoom) error) error {
	queued := false
	lost, err := w.opts.Store.Update(ctx, room, own, func(r *persist.ReportedRoom) error {
		defer func() { queued = len(r.Enqueue) > 0 }()
		return change(r)
	})
	if err != nil || !queued {
		return err
	}
	w.countLost(lost, "webhook queue is full; dropping events: speed up the receiver or raise webhooks[].queue")
	for _, out := range w.outputs {
		for _, d := range out.dispatchers {
			signalOnce(d.wake)
		}
	}
	return nil
}

// render converts changes to the events of all receivers.
func (w *Webhooks) render(r *persist.ReportedRoom, room bridge.RoomID, changes []persist.RoomChange) {
	unlisted := slices.ContainsFunc(changes, func(c persist.RoomChange) bool { return c.Room.Unlisted })
	for _, out := range w.outputs {
		var events []persist.WebhookEvent
		for _, c := range changes {
			events = append(events, out.newEvents(r, c, out.Render(c))...)
		}
		out.enqueue(r, room, unlisted, events)
	}
}

// newEvents gives the messages of a change their IDs and, in Dragoman's own format, their numbers.
func (o output) newEvents(r *persist.ReportedRoom, c persist.RoomChange, messages []persist.WebhookMessage) (events []persist.WebhookEvent) {
	for _, m := range messages {
		if o.Name == "" {
			r.Number++
			e := Event{Room: string(c.Room.ID), Number: r.Number, Type: m.Type, At: c.At.UTC(), Data: json.RawMessage(m.Body)}
			m.Body, _ = json.Marshal(e) // the message is valid JSON
		}
		events = append(events, persist.WebhookEvent{WebhookMessage: m, ID: "msg_" + rand.Text()})
	}
	if _, ended := c.Event.(bridge.Ended); ended && o.Name == "" {
		r.Number = 0
	}
	return events
}

func (o output) enqueue(r *persist.ReportedRoom, room bridge.RoomID, unlisted bool, events []persist.WebhookEvent) {
	for _, d := range o.dispatchers {
		subscribed := d.wants(room) && (d.Unlisted || !unlisted)
		if len(events) > 0 && subscribed && !d.gone.Load() {
			r.Enqueue = append(r.Enqueue, persist.WebhookEvents{Receiver: d.id, Limit: d.Queue, Events: events})
		}
	}
}

// countLost counts dropped events, and logs the first of every thousand.
func (w *Webhooks) countLost(n int, message string) {
	if total := w.lost.Add(uint64(n)); (total+999)/1000 != (total-uint64(n)+999)/1000 {
		w.log.Warn(message, "lost", total)
	}
}

// signalOnce signals a channel with a capacity of 1 without blocking.
func signalOnce(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
