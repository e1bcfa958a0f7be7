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

// Webhook is a program that is told by HTTP what happens in rooms.
type Webhook struct {
	// Where events are posted: http:// or https://.
	URL string
	// What signs them, by which the program knows that they come from here; at least 16 characters.
	Secret bridge.Secret
	// Which rooms it is told of: names, or beginnings (team-*). Empty: all but unlisted ones.
	Rooms []string
	// How many events may wait for it; further ones are lost, and counted. 0: 10000.
	Queue int
}

// Check says what is wrong with a webhook; errors begin with the key.
func (w Webhook) Check() error {
	u, err := url.Parse(w.URL)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return errors.New("url: is not like https://hooks.example.org/dragoman") // the value may hold a secret
	case len(w.Secret) < 16:
		return errors.New("secret: has fewer than 16 characters")
	case w.Queue < 0 || w.Queue > maxHookQueue:
		return fmt.Errorf("queue: is not between 0 and %d", maxHookQueue)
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
	hookQueue    = 10_000           // the default of Webhook.Queue: a thousand people who join and publish at once fit
	maxHookQueue = 1_000_000        // its memory is taken at the start
	hookTime     = 10 * time.Second // for one answer
)

// hookPauses are those between tries; then an event is given up.
var hookPauses = []time.Duration{time.Second, 5 * time.Second, 30 * time.Second, 2 * time.Minute, 10 * time.Minute}

// Event is the body of a webhook.
type Event struct {
	Room   string    `json:"room"`
	Number uint64    `json:"number"` // counts from 1 for each room, so that a gap shows
	Type   string    `json:"type"`
	At     time.Time `json:"at"`
	Data   any       `json:"data"`

	body []byte // posted instead, to an Endpoint
}

// Webhooks posts what happens in rooms, to each program in order. Close ends it; what waits
// then is lost.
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

// WebhookStats is what was counted: events that a program has taken, that were given up, and
// for which there was no place.
type WebhookStats struct{ Sent, Failed, Lost uint64 }

// NewWebhooks begins to post.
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

// Close ends it.
func (w *Webhooks) Close() {
	w.stop()
	w.tasks.Wait()
	w.client.CloseIdleConnections()
}

// Stats returns what was counted.
func (w *Webhooks) Stats() WebhookStats {
	return WebhookStats{w.sent.Load(), w.failed.Load(), w.lost.Load()}
}

// Send posts an event of a room to whoever wants it, and does not wait. With the last one the
// room's numbers are forgotten.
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
			w.lose()
		}
	}
}

// lose counts an event that finds its queue full, and logs one in a thousand.
func (w *Webhooks) lose() {
	if n := w.lost.Add(1); n%1000 == 1 {
		w.log.Warn("webhook events are lost: make their receiver answer faster, or raise webhooks[].queue", "lost", n)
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

// deliver posts an event until it is taken, refused for good, or too old.
func (w *Webhooks) deliver(h hook, e Event) {
	body, err := e.encode()
	if err != nil {
		w.failed.Add(1)
		return
	}
	id := "msg_" + rand.Text() // the same for all tries: by it a program knows an event that comes twice
	for try := 0; ; try++ {
		var final bool
		if final, err = w.try(h, e, try+1, id, body); err == nil {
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
	w.log.Warn("a webhook was not taken", "room", e.Room, "type", e.Type, "err", err)
}

// try posts once, signed as Standard Webhooks has it. final: it is of no use to do so again.
func (w *Webhooks) try(h hook, e Event, attempt int, id string, body []byte) (final bool, err error) {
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
			err = e.Err // without the URL, which may hold a secret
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

// Sign returns the signature of an event, as who is told it makes it, too. A secret that begins
// with whsec_ is base64.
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
