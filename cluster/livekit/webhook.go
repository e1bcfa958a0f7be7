package livekit

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"io"
	"net/http"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"
)

// maxWebhook is the maximum size of a webhook body, in bytes.
const maxWebhook = 1 << 20

// verify verifies and decodes a webhook. Its signed token contains the hash of the body.
func (s *server) verify(header string, body []byte) (*livekit.WebhookEvent, bool) {
	token, err := auth.ParseAPIToken(header)
	if err != nil || token.APIKey() != string(s.Key) {
		return nil, false
	}
	_, claims, err := token.Verify(string(s.Secret))
	if err != nil {
		return nil, false
	}
	sum := sha256.Sum256(body)
	if subtle.ConstantTimeCompare([]byte(claims.Sha256), []byte(base64.StdEncoding.EncodeToString(sum[:]))) != 1 {
		return nil, false
	}
	event := &livekit.WebhookEvent{}
	err = protojson.UnmarshalOptions{DiscardUnknown: true, AllowPartial: true}.Unmarshal(body, event)
	return event, err == nil
}

// ServeHTTP handles webhooks from LiveKit servers. A valid webhook triggers an immediate refresh of the
// participant list. An invalid signature gets 401.
func (f *Federation) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if q.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, q.Body, maxWebhook))
	if err != nil {
		w.WriteHeader(http.StatusRequestEntityTooLarge)
		return
	}
	signed := false
	for _, s := range f.servers {
		if event, ok := s.verify(q.Header.Get("Authorization"), body); ok {
			signed = true
			f.dispatchWebhook(s, event)
		}
	}
	if !signed {
		f.count.forged.Add(1)
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	f.count.webhooks.Add(1)
	w.WriteHeader(http.StatusOK)
}

// dispatchWebhook notifies the room actors of a server's webhook.
func (f *Federation) dispatchWebhook(s *server, event *livekit.WebhookEvent) {
	remote := event.GetRoom().GetName()
	if remote == "" {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.rooms {
		r.post(func() { r.webhook(s.Name, remote) })
	}
}
