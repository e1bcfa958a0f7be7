//go:build long && !race

package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/webhook"

	"dragoman/dialects/admin"
)

// receiver is a webhook receiver that tracks the participants of a cluster's only room, and ignores repeated events.
type receiver struct {
	mu      sync.Mutex
	seen    map[string]bool
	present map[string]string // names by ID
}

// startReceivers starts a receiver for each format, and returns them with the variable that configures a node.
func (c *testCluster) startReceivers() (all map[string]*receiver, env string) {
	c.Helper()
	all = map[string]*receiver{}
	start := func(format string, apply func(*receiver, *http.Request) error) string {
		r := &receiver{seen: map[string]bool{}, present: map[string]string{}}
		all[format] = r
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			r.mu.Lock()
			defer r.mu.Unlock()
			if err := apply(r, req); err != nil { // a stopped node may leave a request incomplete
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
		}))
		c.Cleanup(s.Close)
		return s.URL
	}
	file := filepath.Join(c.dir, "webhooks.yaml")
	text := fmt.Appendf(nil, `webhooks: [{url: %q, secret: the secret of this test}]
dialects: [{name: ahoy}, {name: asn}, {name: k3k}, {name: nkmedia}, {name: spreed}, {name: livekit, webhooks: [{url: %q}]}]
`, start("Dragoman", (*receiver).applyOwn), start("LiveKit", (*receiver).applyLiveKit))
	if err := os.WriteFile(file, text, 0o600); err != nil {
		c.Fatal(err)
	}
	return all, "DRAGOMAN_CONFIG=" + file
}

func (r *receiver) isNew(id string) bool {
	defer func() { r.seen[id] = true }()
	return !r.seen[id]
}

func (r *receiver) applyOwn(req *http.Request) error {
	var e struct {
		Type string
		Data struct {
			Is          admin.Room
			Participant admin.Participant
			ID          string
		}
	}
	body, err := io.ReadAll(req.Body)
	if err == nil {
		err = json.Unmarshal(body, &e)
	}
	if err != nil || !r.isNew(req.Header.Get("Webhook-Id")) {
		return err
	}
	switch e.Type {
	case "room":
		for _, p := range e.Data.Is.Participants {
			r.present[p.ID] = p.Name
		}
	case "joined", "participant":
		r.present[e.Data.Participant.ID] = e.Data.Participant.Name
	case "left":
		delete(r.present, e.Data.ID)
	case "closed":
		clear(r.present)
	}
	return nil
}

func (r *receiver) applyLiveKit(req *http.Request) error {
	e, err := webhook.ReceiveWebhookEvent(req, auth.NewSimpleKeyProvider("devkey", "secret"))
	if err != nil || !r.isNew(e.Id) {
		return err
	}
	switch e.Event {
	case "participant_joined":
		r.present[e.Participant.Sid] = e.Participant.Name
	case "track_published": // a Spreed client sets its name after it has joined
		if _, known := r.present[e.Participant.Sid]; known {
			r.present[e.Participant.Sid] = e.Participant.Name
		}
	case "participant_left":
		delete(r.present, e.Participant.Sid)
	case "room_finished":
		clear(r.present)
	}
	return nil
}

// names returns the sorted names of the participants.
func (r *receiver) names() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Values(r.present))
}
