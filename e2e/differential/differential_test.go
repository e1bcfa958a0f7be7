//go:build long && !race

package differential

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/webhook"

	federation "dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

var (
	seeds = flag.Uint64("differential.seeds", 200, "number of sequences")
	trace = flag.Bool("differential.trace", false, "log all signalling messages")
)

// Both meetings have settled when they agree, and have not changed for quietTime.
const (
	pollTime   = 150 * time.Millisecond
	quietTime  = 600 * time.Millisecond
	settleTime = 20 * time.Second
)

func TestMain(m *testing.M) {
	quiet.SDK()
	testkit.SetParallel(20)
	os.Exit(m.Run())
}

func TestOneNode(t *testing.T) {
	b := newBench(t)
	url := urlOf(b.startNode(t, "one", ""))
	b.playSeeds(t, 0, *seeds, url, url)
}

func TestTwoNodes(t *testing.T) {
	b := newBench(t)
	nodes := node.Cluster(t, 2, b.configure)
	b.playSeeds(t, 0, *seeds/10, urlOf(nodes[0]), urlOf(nodes[1]))
}

func TestFederation(t *testing.T) {
	b := newBench(t)
	b.federated = true
	n, west := *seeds/20, urlOf(b.startNode(t, "west", ""))
	b.playSeeds(t, 0, n, urlOf(b.startNode(t, "east", west)), west)
	b.playSeeds(t, n, 2*n, urlOf(b.startNode(t, "north", b.reference)), b.reference)
}

// bench holds what the sequences of one test share.
type bench struct {
	reference          string // the LiveKit server's URL
	hooks              *webhooks
	join               joinFunc
	federated, browser bool
	received           sync.Map // the sources of which media has arrived
}

func newBench(t *testing.T) *bench {
	hooks := &webhooks{byRoom: map[string]facts{}}
	hooks.Server = httptest.NewServer(hooks)
	t.Cleanup(hooks.Close)
	b := &bench{reference: livekittest.Start(t, livekittest.Options{Webhook: hooks.URL}).URL(), hooks: hooks, join: joinGo}
	t.Cleanup(func() {
		for _, source := range []string{"microphone", "camera"} {
			if _, ok := b.received.Load(source); !ok && !*trace {
				t.Errorf("no client has received a %s, so that media was not compared", source)
			}
		}
	})
	return b
}

func (b *bench) configure(c *config.Config) {
	c.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Settings: map[string]any{
		"keys":     []any{map[string]any{"key": livekittest.Key, "secret": livekittest.Secret}},
		"webhooks": []any{map[string]any{"url": b.hooks.URL}},
	}}}
}

// startNode starts a node that federates all rooms with the server at peer, unless that is empty.
func (b *bench) startNode(t *testing.T, name, peer string) *node.Node {
	return node.Start(t, node.Options{Level: slog.LevelWarn, Config: func(c *config.Config) {
		b.configure(c)
		if c.Cluster.Name = name; peer != "" {
			p := federation.DefaultSettings()
			p.Name, p.URL, p.Key, p.Secret, p.Rooms = "peer", peer, livekittest.Key, livekittest.Secret, []string{"*"}
			c.LiveKit = []federation.Settings{p}
		}
	}})
}

func urlOf(n *node.Node) string { return "ws://" + n.Ports().HTTP + "/livekit" }

func (b *bench) playSeeds(t *testing.T, from, to uint64, near, far string) {
	starts := time.Tick(300 * time.Millisecond) // a LiveKit server aborts joins that take it too long
	for seed := from; seed < to; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			<-starts
			q := generate(seed, b.federated, b.browser)
			open := func(name, near, far string) *meeting {
				return &meeting{
					sequence: q, t: t, room: fmt.Sprint(name, seed), near: near, far: far, hooks: b.hooks, join: b.join, received: &b.received,
					attendees: map[string]*attendee{}, sids: map[string]string{},
				}
			}
			if err := compare(open("livekit", b.reference, b.reference), open("dragoman", near, far)); err != nil {
				t.Error(err)
			}
		})
	}
}

// compare plays each step in both meetings. Counts are compared after the last one, because a LiveKit server updates them
// only every 5 s.
func compare(want, got *meeting) error {
	defer want.close()
	defer got.close()
	steps, history := want.steps, ""
	if !want.federated {
		steps = append(slices.Clip(steps), step{Do: "DeleteRoom"})
	}
	for i, s := range steps {
		history += "\n" + s.String()
		var errs [2]error
		var both sync.WaitGroup
		for n, m := range []*meeting{want, got} {
			both.Go(func() {
				if err := m.play(m.t.Context(), s); err != nil {
					errs[n] = fmt.Errorf("! %s: %w", m.room, err)
				}
			})
		}
		both.Wait()
		err := errors.Join(errs[:]...)
		if err == nil && !s.Hurry {
			err = settle(want, got, i == len(want.steps)-1)
		}
		if err != nil {
			return fmt.Errorf("%s\n%w", history, err)
		}
	}
	return nil
}

func settle(want, got *meeting, counts bool) error {
	var last facts
	var since time.Time
	return poll(func() error {
		now, err := observeBoth(want, got, false, counts)
		if err != nil || !maps.Equal(now, last) || since.IsZero() {
			last, since = now, time.Now()
		}
		if time.Since(since) < quietTime {
			return cmp.Or(err, errors.New("! the meetings keep changing"))
		}
		_, err = observeBoth(want, got, true, counts)
		return err
	})
}

// observeBoth returns the facts of the first meeting, and an error for each unintended difference.
func observeBoth(want, got *meeting, lists, counts bool) (facts, error) {
	a, errA := want.observe(want.t.Context(), lists, counts)
	b, errB := got.observe(got.t.Context(), lists, counts)
	if err := errors.Join(errA, errB); err != nil {
		return nil, err
	}
	var errs []error
	all := maps.Clone(a)
	maps.Copy(all, b)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if a[key] != b[key] && !slices.ContainsFunc(differences, func(d difference) bool { return d.ignore != nil && d.ignore(want.sequence, key) }) {
			errs = append(errs, fmt.Errorf("! %s: LiveKit %q, Dragoman %q", key, a[key], b[key]))
		}
	}
	return a, errors.Join(errs...)
}

func poll(check func() error) error {
	for end := time.Now().Add(settleTime); ; <-time.After(pollTime) {
		if err := check(); err == nil || time.Now().After(end) {
			return err
		}
	}
}

// webhooks receives the webhooks of all servers.
type webhooks struct {
	*httptest.Server
	mu     sync.Mutex
	byRoom map[string]facts
}

func (h *webhooks) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e, err := webhook.ReceiveWebhookEvent(r, auth.NewSimpleKeyProvider(livekittest.Key, livekittest.Secret))
	if err != nil {
		http.Error(w, err.Error(), http.StatusUnauthorized)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	room, who := e.GetRoom().GetName(), e.GetParticipant().GetIdentity()
	if h.byRoom[room] == nil {
		h.byRoom[room] = facts{}
	}
	switch f := h.byRoom[room]; {
	case strings.HasPrefix(e.Event, "room_"):
		f["webhook "+e.Event] = "true"
	case !slices.Contains(identities, who): // a federation's copy
	case e.Track != nil:
		f[fmt.Sprint("webhook for ", who, " ", e.Event, " ", e.Track.Name)] += e.Track.Source.String() + ";"
	default:
		f[fmt.Sprint("webhook for ", who, " ", e.Event)] += e.Participant.DisconnectReason.String() + ";"
	}
}

func (h *webhooks) facts(room string) facts {
	h.mu.Lock()
	defer h.mu.Unlock()
	f := facts{}
	maps.Copy(f, h.byRoom[room])
	return f
}
