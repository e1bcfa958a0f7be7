package notify

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const (
	maxSenders     = 16 // concurrent requests to one receiver, each for a different room
	requestTimeout = 10 * time.Second
	batchTime      = time.Second      // after which a sender stores its progress
	queueLease     = 20 * time.Second // for batchTime, one request, and the two transactions
	takeInterval   = 2 * time.Second  // how often a dispatcher looks for the queues that other nodes have left
	minPollPause   = 10 * time.Millisecond
	maxRetryAfter  = time.Hour
	maxResponse    = 64 << 10 // bytes of a response that are read, so that the connection can be reused
)

// retryPauses are the delays between the attempts for one event. The last one repeats.
var retryPauses = []time.Duration{time.Second, 5 * time.Second, 15 * time.Second, 30 * time.Second, time.Minute}

// dispatcher delivers the queues of one receiver. A queue is leased to one sender in the cluster at a time.
type dispatcher struct {
	Receiver
	hooks *Webhooks
	id    string
	log   *slog.Logger
	wake  chan struct{} // capacity 1

	senders     atomic.Int64
	queued      atomic.Int64
	pausedUntil atomic.Int64 // Unix time in nanoseconds; the receiver has asked for a pause
	gone        atomic.Bool

	// Unix times in nanoseconds; see acceptsOthers.
	accepted  atomic.Int64 // the start of the last accepted request
	recovered atomic.Int64 // when an event was last accepted after a failure
}

func newDispatcher(w *Webhooks, r Receiver, id string) *dispatcher {
	d := &dispatcher{Receiver: r, hooks: w, id: id, log: w.log, wake: make(chan struct{}, 1)}
	if u, err := url.Parse(r.URL); err == nil {
		d.log = w.log.With("receiver", u.Host) // the rest of the URL may contain a secret
	}
	return d
}

func (d *dispatcher) run(ctx context.Context) {
	var senders sync.WaitGroup
	defer senders.Wait()
	draining := d.hooks.draining
	for !d.gone.Load() {
		idle := d.senders.Load() == 0
		started, next := d.startSenders(ctx, &senders)
		if draining == nil && idle && started == 0 {
			return
		}
		select {
		case <-d.wake:
		case <-time.After(max(minPollPause, min(next, takeInterval))):
		case <-draining:
			draining = nil
		case <-ctx.Done():
			return
		}
	}
	senders.Wait()
	d.log.Error("webhook receiver responded with 410 Gone; it gets no further events from this node until a restart")
	n, err := d.hooks.opts.Store.Discard(ctx, d.id)
	if err != nil {
		d.log.Warn("cannot delete the webhook receiver's queue", "err", err)
	}
	d.hooks.failed.Add(uint64(n))
	d.queued.Store(0)
}

func (d *dispatcher) remainingPause() time.Duration {
	return time.Until(time.Unix(0, d.pausedUntil.Load()))
}

// startSenders starts a sender for each queue that is due, and returns their number and the time until the next one.
func (d *dispatcher) startSenders(ctx context.Context, senders *sync.WaitGroup) (int, time.Duration) {
	free, pause := maxSenders-int(d.senders.Load()), d.remainingPause()
	if pause > 0 {
		free = 0
	}
	leaseEnd := time.Now().Add(queueLease)
	batches, backlog, err := d.hooks.opts.Store.Take(ctx, d.id, queueLease, free)
	if err != nil {
		return 0, takeInterval // the store's health check reports it
	}
	d.queued.Store(int64(backlog.Events))
	for _, b := range batches {
		d.senders.Add(1)
		senders.Go(func() {
			d.sendBatch(ctx, b, leaseEnd)
			d.senders.Add(-1)
			signalOnce(d.wake)
		})
	}
	switch {
	case pause > 0:
		return 0, pause
	case len(batches) == free:
		return free, takeInterval // a sender signals when it has finished
	}
	return len(batches), backlog.Next
}

// sendBatch delivers events in order until one must be retried, and stores the progress.
func (d *dispatcher) sendBatch(ctx context.Context, b persist.WebhookBatch, leaseEnd time.Time) {
	leased, cancel := context.WithDeadline(ctx, leaseEnd)
	defer cancel()
	var pause time.Duration
	done, begun := 0, time.Now()
	maySend := func() bool { return time.Since(begun) < batchTime && d.remainingPause() <= 0 && !d.gone.Load() }
	for ; done < len(b.Events) && maySend(); done++ {
		e := b.Events[done]
		wait, err := d.post(leased, b, e)
		if err != nil && leased.Err() != nil {
			break // not the receiver's fault
		}
		if n := d.skipRejected(leased, b, b.Events[done:], wait, err); n > 0 {
			done, b.Tries = done+n-1, 0
			continue
		}
		if pause = d.pauseAfter(b, e, wait, err); pause > 0 {
			b.Tries++
			break
		}
		b.Tries = 0
	}
	if done > 0 {
		d.hooks.cache.evictDelivered(b.Room, d.id, b.Events[done-1].ID)
	}
	// The progress is stored also during a shutdown, or the next process would repeat the events.
	finish, cancelFinish := context.WithCancel(context.WithoutCancel(ctx))
	defer cancelFinish()
	defer context.AfterFunc(ctx, func() {
		bridge.Sleep(finish, time.Second)
		cancelFinish()
	})()
	if err := d.hooks.opts.Store.Finish(finish, b, done, pause); err != nil {
		d.log.Warn("cannot store the progress of webhook delivery; events will be repeated", "room", string(b.Room), "err", err)
	}
}

// pauseAfter counts the result of an attempt. It returns the time until the next attempt, or 0 if there is none.
func (d *dispatcher) pauseAfter(b persist.WebhookBatch, e persist.WebhookEvent, retryAfter time.Duration, err error) time.Duration {
	if err == nil {
		d.hooks.sent.Add(1)
		if b.Tries > 0 {
			d.recovered.Store(time.Now().UnixNano())
		}
		return 0
	}
	status, _ := errors.AsType[StatusError](err)
	switch {
	case status == http.StatusGone:
		d.gone.Store(true)
	case retryAfter > 0 && (status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable):
		d.pausedUntil.Store(time.Now().Add(max(retryAfter, d.remainingPause())).UnixNano())
	}
	if status.permanent() || e.Age >= d.RetryFor {
		d.hooks.failed.Add(1)
		d.log.Warn("webhook delivery failed; dropping the event", "room", string(b.Room), "type", e.Type, "attempts", b.Tries+1, "err", err)
		return 0
	}
	if d.hooks.retried.Add(1); b.Tries == 0 {
		d.log.Warn("webhook delivery failed; retrying", "room", string(b.Room), "type", e.Type, "err", err)
	}
	return max(retryAfter, retryPauses[min(b.Tries, len(retryPauses)-1)])
}

// post makes one attempt. It returns the delay of the response's Retry-After header, if there is one.
func (d *dispatcher) post(ctx context.Context, b persist.WebhookBatch, e persist.WebhookEvent) (retryAfter time.Duration, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, d.URL, bytes.NewReader(e.Body))
	if err != nil {
		return 0, withoutURL(err)
	}
	if d.Sign == nil {
		d.setStandardHeaders(r.Header, e.ID, e.Body)
	} else if err := d.Sign(r.Header, e.Body); err != nil {
		return 0, err
	}
	if trace := d.hooks.opts.Trace; trace != nil {
		done := trace(r, Event{Room: string(b.Room), Type: e.Type}, b.Tries+1)
		defer func() { done(err) }()
	}
	started := time.Now()
	response, err := d.hooks.client.Do(r)
	if err != nil {
		return 0, withoutURL(err)
	}
	defer response.Body.Close()
	_, _ = io.CopyN(io.Discard, response.Body, maxResponse) // only the status counts
	if response.StatusCode/100 == 2 {
		d.accepted.Store(started.UnixNano())
		return 0, nil
	}
	return parseRetryAfter(response.Header.Get("Retry-After")), StatusError(response.StatusCode)
}

// withoutURL removes the URL, which may contain a secret, from an error.
func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}

// parseRetryAfter parses seconds or a date (RFC 9110, 10.2.3). It returns 0 for an invalid value.
func parseRetryAfter(value string) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if at, err := http.ParseTime(value); err == nil {
		return max(0, min(time.Until(at), maxRetryAfter))
	}
	return 0
}

// StatusError is an HTTP status other than 2xx from the receiver of a webhook.
type StatusError int

// Error implements error.
func (e StatusError) Error() string { return "status " + strconv.Itoa(int(e)) }

// permanent reports whether the receiver has rejected the event, so that a retry is pointless.
func (e StatusError) permanent() bool {
	return e/100 == 4 && !slices.Contains([]StatusError{http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests}, e)
}
