package dialects

import (
	"net/http"
	"time"

	"dragoman/bridge/persist"
)

// A Notifier is a Dialect whose protocol has webhooks. Its methods are called after Mount.
type Notifier interface {
	Dialect
	// Webhooks returns the configured receivers.
	Webhooks() []Webhook
	// RenderWebhook is the protocol's persist.WebhookFormat.
	RenderWebhook(persist.RoomChange) []persist.WebhookMessage
}

// Webhook is one receiver.
type Webhook struct {
	URL      string
	Queue    int                                    // maximum queued events; 0 for the default
	RetryFor time.Duration                          // age of an event after which it is not retried; 0 for the default
	Sign     func(h http.Header, body []byte) error // sets the headers of a request
}
