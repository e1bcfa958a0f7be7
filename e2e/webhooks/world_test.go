package webhooks

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/cluster/clustertest"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/livekit"
)

// world is the store, the nodes and the two receivers of a test.
type world struct {
	*testing.T
	db       *store.DB
	own, lk  *receiver
	settings notify.Webhook // of the receiver own, for the nodes that start next
	lkQueue  int            // the same for the queue of the receiver lk
	cluster  *clustertest.Cluster
	nodes    []*node
	logged   logBuffer

	url       string // of db
	failovers atomic.Uint64
}

type logBuffer struct {
	sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.Lock()
	defer b.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) count(text string) int {
	b.Lock()
	defer b.Unlock()
	return strings.Count(b.text.String(), text)
}

// node is a process, with its connections to the store and the receivers.
type node struct {
	persist.Webhooks
	w      *world
	host   bridge.Host
	local  *bridge.Local
	member *clustertest.Node // nil without a cluster
	hooks  *notify.Webhooks
	stop   func()

	hung, cut atomic.Bool  // calls block; calls fail
	ambiguous atomic.Int32 // the number of updates that will report an error although they succeed
	old       bool         // does not use the store for webhooks
}

func inWorld(t *testing.T, f func(w *world)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		url := storetest.URL(t)
		db, err := store.Open(t.Context(), store.Config{URL: url, Key: "a key for tests only"})
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		w := &world{T: t, db: db, url: url, own: newReceiver(t, (*receiver).applyOwn), lk: newReceiver(t, (*receiver).applyLiveKit)}
		defer func() {
			for _, n := range w.nodes {
				n.cut.Store(true)
				n.stop()
			}
			if w.cluster != nil {
				w.must(w.cluster.Close())
			}
		}()
		f(w)
	})
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// pass lets virtual time pass.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (w *world) newNode() (*node, bridge.LocalConfig) {
	n := &node{Webhooks: w.db.Webhooks(), w: w}
	log := slog.New(slog.NewTextHandler(&w.logged, nil))
	n.hooks = notify.NewWebhooks(notify.WebhookOptions{Store: n, Transport: n, Log: log, Running: func(ctx context.Context, id bridge.RoomID) bool {
		_, err := n.host.Lookup(ctx, id)
		return bridge.CodeOf(err) != bridge.NotFound
	}, Failovers: w.failovers.Load})
	n.stop = sync.OnceFunc(func() {
		if n.member == nil {
			w.must(n.local.Close(context.Background()))
		}
		n.hooks.Close()
	})
	w.nodes = append(w.nodes, n)
	return n, bridge.LocalConfig{Media: &bridgetest.Media{}, Observe: n.hooks.Observe}
}

func (n *node) startWebhooks() {
	if n.old {
		n.hooks.Start()
		return
	}
	d := livekit.New()
	n.w.must(d.Mount(http.NewServeMux(), dialects.Env{Dev: true, Log: slog.New(slog.DiscardHandler), Config: func(c any) error {
		c.(*livekit.Config).Webhooks = []livekit.Webhook{{URL: "http://livekit.test"}}
		return nil
	}}))
	own, lk := n.w.settings, d.Webhooks()[0]
	own.URL, own.Secret = "http://own.test/s3cret", secret
	n.hooks.Start(
		notify.Format{Render: admin.RenderWebhook, Receivers: []notify.Receiver{{Webhook: own}}},
		notify.Format{Name: d.Name(), Render: d.RenderWebhook, Receivers: []notify.Receiver{{Webhook: notify.Webhook{URL: lk.URL, Queue: n.w.lkQueue}, Sign: lk.Sign, SkipsRejected: true}}},
	)
}

// start starts a node that is in no cluster.
func (w *world) start() *node {
	n, cfg := w.newNode()
	n.local = bridge.NewLocal(cfg)
	n.host = n.local
	n.startWebhooks()
	return n
}

// startCluster starts three nodes. Those with the given indexes behave like an older version.
func (w *world) startCluster(old ...int) []*node {
	var err error
	w.cluster, err = clustertest.NewCluster(3, nil, func() bridge.LocalConfig {
		_, cfg := w.newNode()
		return cfg
	})
	w.must(err)
	for i, n := range w.nodes {
		n.member, n.old = w.cluster.Nodes[i], slices.Contains(old, i)
		n.host, n.local = n.member, n.member.Local
		n.startWebhooks()
	}
	w.must(w.cluster.Settle(time.Minute))
	return w.nodes
}

func (n *node) kill() {
	n.cut.Store(true)
	if n.member != nil {
		n.w.cluster.Kill(n.member)
	}
	n.stop()
}

// isolate cuts the links between a node and the other nodes.
func (n *node) isolate() { n.w.cluster.Net.Split(n.w.machines(n, true), n.w.machines(n, false)) }

func (w *world) machines(n *node, is bool) (all []*clustertest.Host) {
	for _, o := range w.nodes {
		if (o == n) == is {
			all = append(all, o.member.Machine)
		}
	}
	return all
}

var errCut = errors.New("the connection is cut")

func (n *node) connect(ctx context.Context) error {
	for n.hung.Load() && !n.cut.Load() {
		<-time.After(100 * time.Millisecond)
	}
	if n.cut.Load() {
		return errCut
	}
	return ctx.Err()
}

func (n *node) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := n.connect(r.Context()); err != nil {
		return nil, err
	}
	if r.URL.Host == "own.test" {
		return n.w.own.serve(r), nil
	}
	return n.w.lk.serve(r), nil
}

func (n *node) Update(ctx context.Context, room bridge.RoomID, own string, change func(*persist.ReportedRoom) error) (int, error) {
	if err := n.connect(ctx); err != nil {
		return 0, err
	}
	lost, err := n.Webhooks.Update(ctx, room, own, change)
	if err == nil && n.ambiguous.Add(-1) >= 0 {
		err = errCut
	}
	return lost, err
}

func (n *node) Renew(ctx context.Context, ids []string, hold time.Duration) ([]string, error) {
	if err := n.connect(ctx); err != nil {
		return nil, err
	}
	return n.Webhooks.Renew(ctx, ids, hold)
}

func (n *node) Expired(ctx context.Context) ([]bridge.RoomID, error) {
	if err := n.connect(ctx); err != nil {
		return nil, err
	}
	return n.Webhooks.Expired(ctx)
}

func (n *node) Take(ctx context.Context, to string, hold time.Duration, limit int) ([]persist.WebhookBatch, persist.WebhookBacklog, error) {
	if err := n.connect(ctx); err != nil {
		return nil, persist.WebhookBacklog{}, err
	}
	return n.Webhooks.Take(ctx, to, hold, limit)
}

func (n *node) Finish(ctx context.Context, b persist.WebhookBatch, done int, pause time.Duration) error {
	if err := n.connect(ctx); err != nil {
		return err
	}
	return n.Webhooks.Finish(ctx, b, done, pause)
}

type client struct {
	*bridge.Session
	w *world
}

func (n *node) join(room bridge.RoomID, name string, change ...func(*bridge.JoinRequest)) client {
	n.w.Helper()
	req := bridge.JoinRequest{Room: room, Name: name, Create: &bridge.Spec{}}
	for _, f := range change {
		f(&req)
	}
	s, err := n.host.Join(n.w.Context(), req)
	n.w.must(err)
	return client{s, n.w}
}

func (c client) do(command bridge.Command) {
	c.w.Helper()
	c.w.must(c.Do(c.w.Context(), command))
}

func (c client) publish() bridge.PublicationID {
	id := bridge.NewPublicationID()
	c.do(bridge.Publish{Publication: bridge.Publication{ID: id, Audio: bridge.Live, Video: bridge.Live}})
	return id
}

func (c client) leave() { c.w.must(c.Leave(c.w.Context(), bridge.ByWish)) }

// expectEvents checks the events that a receiver has got since the previous check. They are separated by commas.
func (w *world) expectEvents(r *receiver, want string) {
	w.Helper()
	if got := strings.Join(r.takeLog(), ", "); got != want {
		w.Errorf("the events are\n%s\nwant\n%s", got, want)
	}
}

// expectPresent checks that both receivers know exactly these participants and publishers.
func (w *world) expectPresent(room, present, publishers string) {
	w.Helper()
	for kind, r := range map[string]*receiver{"own": w.own, "LiveKit": w.lk} {
		names, sending, running := r.names(room)
		if !running || strings.Join(names, " ") != present || strings.Join(sending, " ") != publishers {
			w.Errorf("the %s receiver knows %q with the publishers %q (running: %t), want %q and %q\n%q", kind, names, sending, running, present, publishers, r.takeLog())
		}
	}
}

func (w *world) expectFinished(room string) {
	w.Helper()
	for kind, r := range map[string]*receiver{"own": w.own, "LiveKit": w.lk} {
		if names, _, running := r.names(room); running {
			w.Errorf("the %s receiver believes that %s is running, with %q", kind, room, names)
		}
	}
}

func (w *world) clearEvents() {
	pass(time.Second)
	w.own.takeLog()
	w.lk.takeLog()
}
