package livekit

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/dialects"
)

// Webhook is a receiver of LiveKit's webhooks (PROTOCOL.md 16).
type Webhook struct {
	// URL to which events are posted: http:// or https://.
	URL string
	// Name of the API key that signs the events. Empty: the first entry of keys.
	Key string
	// Maximum number of events queued for the receiver. Beyond it, events are dropped and counted, rejected ones first. 0: 10 000.
	Queue int
	// Age of an event after which a failed delivery is not retried; at most 168h. 0: 24h.
	RetryFor time.Duration
}

// Upper bounds of a Webhook's settings.
const (
	maxQueue    = 1_000_000
	maxRetryFor = 7 * 24 * time.Hour
)

// signingKey validates a receiver's settings and returns its key. An error starts with the name of the invalid
// setting.
func (w Webhook) signingKey(keys []Key) (Key, error) {
	if u, err := url.Parse(w.URL); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return Key{}, errors.New("url: must be an http or https URL, such as https://app.example.org/webhook")
	}
	if w.Queue < 0 || w.Queue > maxQueue {
		return Key{}, fmt.Errorf("queue: must be between 0 and %d", maxQueue)
	}
	if w.RetryFor < 0 || w.RetryFor > maxRetryFor {
		return Key{}, errors.New("retry_for: must be between 0 and 168h")
	}
	i := slices.IndexFunc(keys, func(k Key) bool { return w.Key == "" || k.Key == w.Key })
	if i < 0 {
		return Key{}, errors.New("key: must name an entry of dialects.livekit.keys")
	}
	return keys[i], nil
}

// signatureTime is how long a signature is valid. Each delivery attempt is signed again.
const signatureTime = 5 * time.Minute

// sign sets the Authorization header to a token that contains the body's hash. LiveKit omits the "Bearer" prefix.
func (k Key) sign(h http.Header, body []byte) error {
	sum := sha256.Sum256(body)
	token, err := auth.NewAccessToken(k.Key, string(k.Secret)).SetValidFor(signatureTime).SetSha256(base64.StdEncoding.EncodeToString(sum[:])).ToJWT()
	h.Set("Authorization", token)
	h.Set("Content-Type", "application/webhook+json")
	return err
}

// webhookSigner signs with the current secret of a key. If a reload has removed the key, the initial secret stays
// in use, because the receivers change only with a restart.
func (kr *keyring) webhookSigner(initial Key) func(http.Header, []byte) error {
	return func(h http.Header, body []byte) error {
		if k, ok := kr.find(initial.Key); ok {
			return k.sign(h, body)
		}
		return initial.sign(h, body)
	}
}

// Webhooks implements dialects.Notifier.
func (d *Dialect) Webhooks() []dialects.Webhook { return d.webhooks }

// hasWebhook reports whether a receiver that a request names is configured.
func (c Config) hasWebhook(asked *livekit.WebhookConfig) bool {
	return slices.ContainsFunc(c.Webhooks, func(w Webhook) bool {
		key, err := w.signingKey(c.Keys)
		return err == nil && w.URL == asked.GetUrl() && (asked.GetSigningKey() == "" || asked.GetSigningKey() == key.Key)
	})
}
