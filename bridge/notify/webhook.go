package notify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

// Webhook configures an HTTP endpoint that receives room events.
type Webhook struct {
	// URL to which events are posted: http:// or https://.
	URL string
	// Key for signing events, with which the receiver verifies their origin; at least 16 characters.
	Secret bridge.Secret
	// Rooms whose events are posted: names or prefixes (team-*). If empty, all rooms. Unlisted rooms are never
	// reported.
	Rooms []string
	// Maximum number of queued events; further events are dropped and counted. 0 means 10000.
	Queue int
}

// Check validates a webhook. An error starts with the name of the invalid key.
func (w Webhook) Check() error {
	u, err := url.Parse(w.URL)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return errors.New("url: must be a URL like https://hooks.example.org/dragoman") // omits the URL, which may contain a secret
	case len(w.Secret) < 16:
		return errors.New("secret: must have at least 16 characters")
	case w.Queue < 0 || w.Queue > maxHookQueue:
		return fmt.Errorf("queue: must be between 0 and %d", maxHookQueue)
	}
	return nil
}

func (w Webhook) wants(room string) bool {
	return len(w.Rooms) == 0 || slices.ContainsFunc(w.Rooms, func(rule string) bool {
		begin, more := strings.CutSuffix(rule, "*")
		return rule == room || more && strings.HasPrefix(room, begin)
	})
}

const (
	hookQueue    = 10_000           // the default of Webhook.Queue; enough for 1000 participants that join and publish at the same time
	maxHookQueue = 1_000_000        // the queue is allocated at startup
	hookTime     = 10 * time.Second // timeout of one request
)

// hookPauses are the delays between attempts. After the last one, the event is dropped.
var hookPauses = []time.Duration{time.Second, 5 * time.Second, 30 * time.Second, 2 * time.Minute, 10 * time.Minute}

// Event is the body of a webhook.
type Event struct {
	Room   string    `json:"room"`
	Number uint64    `json:"number"` // counts from 1 for each room, so that receivers can detect gaps
	Type   string    `json:"type"`
	At     time.Time `json:"at"`
	Data   any       `json:"data"`

	body []byte // for an Endpoint: the body to post instead
}

// Webhooks posts room events to each receiver in order. Events that are still queued at Close are lost.
type Webhooks struct {
	// Trace, if set before the first event, is called before each request and may add headers.
	// Attempts count from 1.
	Trace func(r *http.Request, e Event, attempt int) (done func(error))

	log    *slog.Logger
	client *http.Client
	pauses []time.Duration
	ctx    context.Context
	stop   context.CancelFunc
	tasks  sync.WaitGroup
	hooks  []hook

	mu      sync.Mutex
	numbers map[string]uint64

	sent, failed, lost atomic.Uint64
}

type hook struct {
	Webhook
	queue chan Event
	sign  func(http.Header, []byte) error // of an Endpoint; nil: Standard Webhooks
}

// WebhookStats counts the events that were delivered (Sent), dropped after failed attempts (Failed), and dropped
// because the queue was full (Lost).
type WebhookStats struct{ Sent, Failed, Lost uint64 }

// NewWebhooks starts one delivery goroutine per webhook.
func NewWebhooks(all []Webhook, log *slog.Logger) *Webhooks {
	return newWebhooks(all, log, hookPauses)
}

func newWebhooks(all []Webhook, log *slog.Logger, pauses []time.Duration) *Webhooks {
	w := &Webhooks{log: log, pauses: pauses, numbers: map[string]uint64{}, client: &http.Client{
		Timeout: hookTime, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: time.Minute},
	}}
	w.ctx, w.stop = context.WithCancel(context.Background())
	for _, one := range all {
		h := hook{Webhook: one, queue: make(chan Event, cmp.Or(one.Queue, hookQueue))}
		w.hooks = append(w.hooks, h)
		w.tasks.Go(func() { w.post(h) })
	}
	return w
}

// Close stops delivery and waits for the goroutines.
func (w *Webhooks) Close() {
	w.stop()
	w.tasks.Wait()
	w.client.CloseIdleConnections()
}

// Stats returns the current counters.
func (w *Webhooks) Stats() WebhookStats {
	return WebhookStats{w.sent.Load(), w.failed.Load(), w.lost.Load()}
}

// Send queues a room's event for the matching webhooks and does not block. If last is set, the room's event
// numbering is reset afterwards.
func (w *Webhooks) Send(room, kind string, data any, last bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.numbers[room]++
	e := Event{Room: room, Number: w.numbers[room], Type: kind, At: time.Now().UTC(), Data: data}
	if last {
		delete(w.numbers, room)
	}
	for _, h := range w.hooks {
		if !h.wants(room) {
			continue
		}
		select {
		case h.queue <- e:
		default:
			w.countLost()
		}
	}
}

// countLost counts an event that was dropped because its queue is full, and logs every thousandth.
func (w *Webhooks) countLost() {
	if n := w.lost.Add(1); n%1000 == 1 {
		w.log.Warn("webhook queue is full; dropping events: speed up the receiver or raise webhooks[].queue", "lost", n)
	}
}

func (w *Webhooks) post(h hook) {
	for {
		select {
		case e := <-h.queue:
			w.deliver(h, e)
		case <-w.ctx.Done():
			return
		}
	}
}

// deliver posts an event until it is accepted, is rejected permanently or runs out of retries.
func (w *Webhooks) deliver(h hook, e Event) {
	body, err := e.encode()
	if err != nil {
		w.failed.Add(1)
		return
	}
	id := "msg_" + rand.Text() // the same for all attempts, so that receivers can detect duplicates
	for try := 0; ; try++ {
		var final bool
		if final, err = w.postOnce(h, e, try+1, id, body); err == nil {
			w.sent.Add(1)
			return
		}
		if final || try == len(w.pauses) || w.ctx.Err() != nil {
			break
		}
		select {
		case <-time.After(w.pauses[try]):
		case <-w.ctx.Done():
		}
	}
	w.failed.Add(1)
	w.log.Warn("webhook delivery failed; dropping the event", "room", e.Room, "type", e.Type, "err", err)
}

// postOnce makes one attempt, signed according to Standard Webhooks. If final is true, a retry is pointless.
func (w *Webhooks) postOnce(h hook, e Event, attempt int, id string, body []byte) (final bool, err error) {
	r, err := http.NewRequestWithContext(w.ctx, http.MethodPost, h.URL, bytes.NewReader(body))
	if err != nil {
		return true, err
	}
	if h.sign == nil {
		at := strconv.FormatInt(time.Now().Unix(), 10)
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Webhook-Id", id)
		r.Header.Set("Webhook-Timestamp", at)
		r.Header.Set("Webhook-Signature", "v1,"+Sign(h.Secret, id, at, body))
	} else if err := h.sign(r.Header, body); err != nil {
		return true, err
	}
	if w.Trace != nil {
		done := w.Trace(r, e, attempt)
		defer func() { done(err) }()
	}
	answer, err := w.client.Do(r)
	if err != nil {
		if e, ok := errors.AsType[*url.Error](err); ok {
			err = e.Err // without the URL, which may contain a secret
		}
		return false, err
	}
	answer.Body.Close()
	if answer.StatusCode/100 == 2 {
		return false, nil
	}
	final = answer.StatusCode/100 == 4 && !slices.Contains([]int{http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests}, answer.StatusCode)
	return final, StatusError(answer.StatusCode)
}

// StatusError is an HTTP status other than 2xx from the receiver of a webhook.
type StatusError int

// Error implements error.
func (e StatusError) Error() string { return "status " + strconv.Itoa(int(e)) }

// Sign returns the signature of an event, which receivers compute in the same way. A secret that starts with
// whsec_ is base64-encoded.
func Sign(secret bridge.Secret, id, at string, body []byte) string {
	key := []byte(secret)
	if text, is := strings.CutPrefix(string(secret), "whsec_"); is {
		if raw, err := base64.StdEncoding.DecodeString(text); err == nil {
			key = raw
		}
	}
	mac := hmac.New(sha256.New, key)
	mac.Write(fmt.Appendf(nil, "%s.%s.%s", id, at, body))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
