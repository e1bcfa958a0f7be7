package livekit

import (
	"context"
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
	"google.golang.org/protobuf/encoding/protojson"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Webhook is a receiver of LiveKit's webhooks (PROTOCOL.md 16).
type Webhook struct {
	// URL to which events are posted: http:// or https://.
	URL string
	// Name of the API key that signs the events. Empty: the first entry of keys.
	Key string
	// Maximum number of events queued for the receiver. Further events are dropped and counted. 0: 10 000.
	Queue int
}

// maxQueue bounds Webhook.Queue, because the queue is allocated at startup.
const maxQueue = 1_000_000

// signingKey validates a receiver's settings and returns its key. An error starts with the name of the invalid
// setting.
func (w Webhook) signingKey(keys []Key) (Key, error) {
	if u, err := url.Parse(w.URL); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return Key{}, errors.New("url: must be an http or https URL, such as https://app.example.org/webhook")
	}
	if w.Queue < 0 || w.Queue > maxQueue {
		return Key{}, fmt.Errorf("queue: must be between 0 and %d", maxQueue)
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
func (r *keyring) webhookSigner(initial Key) func(http.Header, []byte) error {
	return func(h http.Header, body []byte) error {
		if k, ok := r.find(initial.Key); ok {
			return k.sign(h, body)
		}
		return initial.sign(h, body)
	}
}

// Webhooks implements dialects.Notifier.
func (d *Dialect) Webhooks() []dialects.Webhook { return d.webhooks }

// scanTime is how often Notify looks for new rooms. A participant that joins and leaves a new room before the next
// scan is not reported.
const scanTime = 100 * time.Millisecond

// Notify implements dialects.Notifier. It joins each room as a hidden participant.
func (*Dialect) Notify(ctx context.Context, rooms dialects.NodeRooms, post func(room, kind string, body []byte)) {
	n := &notifier{rooms: rooms, post: post, wake: make(chan struct{}, 1), watched: map[bridge.RoomID]*roomWatch{}}
	scan := time.NewTicker(scanTime)
	defer scan.Stop()
	for {
		select {
		case <-scan.C:
			n.scan(ctx)
		case <-n.wake:
			n.drain(ctx)
		case <-ctx.Done():
			for _, w := range n.watched {
				_ = w.session.Leave(ctx, bridge.ByShutdown) // the room is shutting down, too
			}
			return
		}
	}
}

// notifier watches the rooms of a node.
type notifier struct {
	rooms   dialects.NodeRooms
	post    func(room, kind string, body []byte)
	wake    chan struct{}
	watched map[bridge.RoomID]*roomWatch
}

func (n *notifier) join(ctx context.Context, id bridge.RoomID) (*bridge.Session, error) {
	return n.rooms.Join(ctx, bridge.JoinRequest{Room: id, Kind: bridge.Service, AtMost: bridge.Moderator, Dialect: Name, Shows: bridge.ShowsEncrypted, Wake: n.wake})
}

func (n *notifier) scan(ctx context.Context) {
	for _, id := range n.rooms.Rooms() {
		if n.watched[id] != nil {
			continue
		}
		if s, err := n.join(ctx, id); err == nil { // fails if the room has just ended
			n.watched[id] = watchRoom(s, n.send)
		}
	}
}

func (n *notifier) drain(ctx context.Context) {
	for id, w := range n.watched {
		events, lost := w.session.Drain(ctx)
		for _, e := range events {
			w.onEvent(e)
		}
		if bridge.CodeOf(lost) == bridge.Lagged { // events were dropped; reconcile with a new snapshot
			if s, err := n.join(ctx, id); err == nil {
				w.sync(s)
				continue
			}
			w.onEvent(bridge.Ended{Reason: bridge.ByEnd})
		}
		if lost != nil {
			delete(n.watched, id)
		}
	}
}

func (n *notifier) send(e *livekit.WebhookEvent) {
	if body, err := protojson.Marshal(e); err == nil { // fails only for invalid UTF-8, which rooms reject
		n.post(e.Room.Name, e.Event, body)
	}
}
