package notify

import (
	"cmp"
	"encoding/json"
	"net/http"
)

// Endpoint adds a receiver for events in another protocol's format, with the same retries and counters as other
// webhooks. queue is as in Webhook, and sign sets the headers of each attempt. The returned post does not block;
// its room and kind are for the log. Endpoint must be called before Close.
func (w *Webhooks) Endpoint(url string, queue int, sign func(h http.Header, body []byte) error) (post func(room, kind string, body []byte)) {
	h := hook{Webhook: Webhook{URL: url}, queue: make(chan Event, cmp.Or(queue, hookQueue)), sign: sign}
	w.tasks.Go(func() { w.post(h) })
	return func(room, kind string, body []byte) {
		select {
		case h.queue <- Event{Room: room, Type: kind, body: body}:
		default:
			w.countLost()
		}
	}
}

// encode returns the body of the request.
func (e Event) encode() ([]byte, error) {
	if e.body != nil {
		return e.body, nil
	}
	return json.Marshal(e)
}
