//go:build long && !race

package days

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge/store/pgtest"
)

// numberedReceiver fails the test unless each room's webhooks are numbered consecutively.
type numberedReceiver struct {
	t       *testing.T
	mu      sync.Mutex
	seen    map[string]bool
	numbers map[string]int
}

func (r *numberedReceiver) ServeHTTP(_ http.ResponseWriter, req *http.Request) {
	var e struct {
		Room, Type string
		Number     int
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	id := req.Header.Get("Webhook-Id")
	if json.NewDecoder(req.Body).Decode(&e) != nil || r.seen[id] {
		return
	}
	if e.Number != r.numbers[e.Room]+1 {
		r.t.Errorf("%s of room %s has the number %d, after %d", e.Type, e.Room, e.Number, r.numbers[e.Room])
	}
	r.seen[id], r.numbers[e.Room] = true, e.Number
	if e.Type == "closed" {
		delete(r.numbers, e.Room)
	}
}

func (r *numberedReceiver) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.seen)
}

// The rooms are quiet after the failover, and then all nodes crash.
func TestQuietRoomsOutlastALaggingStandby(t *testing.T) {
	c := installCluster(t, "n1", "n2")
	standby, err := c.postgres.AsyncStandby(t.Context())
	must(t, err)
	t.Cleanup(func() { standby.Close() })
	events := &numberedReceiver{t: t, seen: map[string]bool{}, numbers: map[string]int{}}
	receiver := httptest.NewServer(events)
	t.Cleanup(receiver.Close)
	c.configure(`{store: {url: %q}, webhooks: [{url: %q, secret: the secret of the webhook receiver}]}`, pgtest.At(c.database, c.postgres, standby), receiver.URL)
	n := c.start().nodes[0]
	withPassword := func(password string, command ...string) {
		must(t, os.WriteFile(n.file("password"), []byte(password), 0o600))
		n.run(append(command, "--password-file", "password")...)
	}
	withPassword("old", "room", "create", "board", "--keep", "--keep-chat", "10")
	ann, eve := c.nodes[1].browser("Ann", "192.0.2.1"), n.browser("Eve", "192.0.2.2")
	ann.is(inside, ann.join("board", n.link("board", "--moderator")))
	eve.is(inside, eve.join("board", "old"))

	must(t, standby.AwaitReplay(t.Context(), c.postgres))
	must(t, standby.StopReplication(t.Context()))
	ann.do("ban", fields{"target": eve.id})
	ann.do("say", fields{"text": "during the lag"})
	withPassword("new", "room", "password", "board")
	withPassword("sesame", "room", "create", "late", "--keep")
	cleo := n.browser("Cleo", "192.0.2.3")
	cleo.is(inside, cleo.join("late", "sesame"))
	<-time.After(2 * time.Second) // the events are delivered
	before := events.count()

	must(t, c.postgres.Close())
	must(t, standby.Promote(t.Context()))
	for _, n := range c.nodes {
		eventually(t, n.name+" uses the standby", func() bool { return strings.Contains(n.get("/metrics"), "\ndragoman_store_usable 1\n") })
	}
	<-time.After(10 * time.Second) // no event reports that the rooms have been checked
	if n := events.count() - before; n != 0 {
		t.Errorf("the failover has caused %d events", n)
	}
	for _, n := range c.nodes {
		n.crash()
	}
	c.start()
	for _, join := range []struct {
		guest          *browser
		room, password string
		admitted       bool
	}{
		{eve, "board", "new", false},
		{n.browser("Ben", "192.0.2.4"), "board", "old", false},
		{n.browser("Ben", "192.0.2.4"), "board", "new", true},
		{n.browser("Dan", "192.0.2.5"), "late", "", false},
		{n.browser("Dan", "192.0.2.5"), "late", "sesame", true},
	} {
		if outcome := join.guest.join(join.room, join.password); (outcome == inside) != join.admitted {
			t.Errorf("%s with the password %q: %s", join.room, join.password, outcome)
		}
	}
	ann.is(inside, ann.join("board", "new"))
	ann.sees("snapshot", "during the lag")
	eventually(t, "the receiver gets further events", func() bool { return events.count() > before })
}
