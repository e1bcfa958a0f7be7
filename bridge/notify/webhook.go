package notify

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
)

// Webhook configures an HTTP endpoint that receives room events.
type Webhook struct {
	// URL to which events are posted: http:// or https://.
	URL string
	// Key for signing events, with which the receiver verifies their origin. Generate it with "dragoman token
	// webhook". Other texts of at least 16 characters are used as raw keys.
	Secret bridge.Secret
	// Rooms whose events are posted: names or prefixes (team-*). If empty, all rooms.
	Rooms []string
	// Also post the events of unlisted rooms, such as those of k3k events.
	Unlisted bool
	// Maximum number of queued events. Beyond it, events are dropped and counted, rejected ones first. 0 means 10000.
	Queue int
	// Age of an event after which a failed delivery is not retried; at most 168h. 0 means 24h.
	RetryFor time.Duration
}

const (
	defaultHookQueue = 10_000 // enough for 1000 participants that join and publish at the same time
	maxHookQueue     = 1_000_000
	defaultRetryFor  = 24 * time.Hour
	maxRetryFor      = 7 * 24 * time.Hour
)

// Check validates a webhook. An error starts with the name of the invalid key.
func (w Webhook) Check() error {
	u, err := url.Parse(w.URL)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return errors.New("url: must be a URL like https://hooks.example.org/dragoman") // omits the URL, which may contain a secret
	case len(w.Secret) < 16:
		return errors.New(`secret: must have at least 16 characters; generate one with "dragoman token webhook"`)
	case w.Queue < 0 || w.Queue > maxHookQueue:
		return fmt.Errorf("queue: must be between 0 and %d", maxHookQueue)
	case w.RetryFor < 0 || w.RetryFor > maxRetryFor:
		return errors.New("retry_for: must be between 0 and 168h")
	}
	return nil
}

func (w Webhook) wants(room bridge.RoomID) bool {
	return len(w.Rooms) == 0 || slices.ContainsFunc(w.Rooms, func(rule string) bool {
		begin, more := strings.CutSuffix(rule, "*")
		return rule == string(room) || more && strings.HasPrefix(string(room), begin)
	})
}

// Event is the body of a webhook.
type Event struct {
	Room   string    `json:"room"`
	Number uint64    `json:"number"` // counts from 1 for each room, so that receivers can detect gaps
	Type   string    `json:"type"`
	At     time.Time `json:"at"`
	Data   any       `json:"data"`
}

// secretPrefix starts a secret in the form of Standard Webhooks. The key follows in base64.
const secretPrefix = "whsec_"

// NewSecret returns a random secret in the form of Standard Webhooks.
func NewSecret() bridge.Secret {
	var key [32]byte
	rand.Read(key[:]) // never fails since Go 1.24
	return StandardSecret(bridge.Secret(key[:]))
}

// StandardSecret returns the form of a secret that the Standard Webhooks libraries accept. It is the same key.
func StandardSecret(secret bridge.Secret) bridge.Secret {
	return bridge.Secret(secretPrefix + base64.StdEncoding.EncodeToString(signingKey(secret)))
}

func signingKey(secret bridge.Secret) []byte {
	if text, is := strings.CutPrefix(string(secret), secretPrefix); is {
		if raw, err := base64.StdEncoding.DecodeString(text); err == nil {
			return raw
		}
	}
	return []byte(secret)
}

// Sign returns the signature of an event, which receivers compute in the same way.
func Sign(secret bridge.Secret, id, at string, body []byte) string {
	mac := hmac.New(sha256.New, signingKey(secret))
	mac.Write(fmt.Appendf(nil, "%s.%s.%s", id, at, body))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// setStandardHeaders signs a request according to Standard Webhooks.
func (w Webhook) setStandardHeaders(h http.Header, id string, body []byte) {
	at := strconv.FormatInt(time.Now().Unix(), 10)
	h.Set("Content-Type", "application/json")
	h.Set("Webhook-Id", id)
	h.Set("Webhook-Timestamp", at)
	h.Set("Webhook-Signature", "v1,"+Sign(w.Secret, id, at, body))
}
