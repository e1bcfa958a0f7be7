package serve

import (
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/notify"
	"dragoman/bridge/store"
	"dragoman/cluster/livekit"
	"dragoman/dialects"
	"dragoman/dialects/transcript/tap"
	"dragoman/media"
	"dragoman/media/turn"
)

// metric is one value that is read at scrape time.
type metric[S any] struct {
	about
	desc *prometheus.Desc
	read func(S) float64
}

func newMetric[S any, N int64 | uint64 | float64](kind prometheus.ValueType, name, help string, read func(S) N, labels ...string) metric[S] {
	name = "dragoman_" + name
	return metric[S]{
		about{name, help, strings.Join(labels, ", "), kind},
		prometheus.NewDesc(name, help, labels, nil),
		func(s S) float64 { return float64(read(s)) },
	}
}

func (m metric[S]) send(to chan<- prometheus.Metric, s S, labels ...string) {
	to <- prometheus.MustNewConstMetric(m.desc, m.kind, m.read(s), labels...)
}

const (
	gauge   = prometheus.GaugeValue
	counter = prometheus.CounterValue
)

// collector reads the statistics of the server's components at scrape time.
type collector struct {
	server   *Server
	rooms    []metric[bridge.Stats]
	people   metric[int]
	dialects []metric[*dialects.Counts]
	media    []metric[media.Stats]
	drops    map[string]metric[media.Drops]
	taps     []metric[tap.Stats]
	brake    []metric[gate.LoginLimiterStats]
	store    []metric[store.Stats]
	health   []metric[storeHealth]
	sockets  []metric[media.Sockets]
	oidc     []metric[gate.OIDCStats]
	turn     []metric[turn.Stats]
	mail     []metric[notify.Stats]
	cluster  []metric[clusterStats]
	peers    []metric[federationStats]
	states   map[livekit.State]metric[federationStats]
	webhooks map[string]metric[federationStats]
	hooks    []metric[notify.WebhookStats]
	traces   []metric[*spanExporter]
	draining metric[bool]
	info     *prometheus.Desc
}

func newCollector(s *Server) *collector {
	states, webhooks := peeringMetrics()
	return &collector{
		peers: federationMetrics(), states: states, webhooks: webhooks,
		server: s, rooms: roomMetrics(), people: peopleMetric(), dialects: dialectMetrics(),
		media: mediaMetrics(), drops: dropMetrics(), brake: brakeMetrics(), taps: tapMetrics(),
		store: storeMetrics(), oidc: oidcMetrics(), turn: turnMetrics(), mail: mailMetrics(), cluster: clusterMetrics(),
		health: healthMetrics(), sockets: socketMetrics(), hooks: webhookMetrics(), traces: traceMetrics(),
		draining: newMetric(gauge, "draining", "1 while the node is draining, otherwise 0.", boolToInt),
		info:     prometheus.NewDesc("dragoman_build_info", "Always 1; the label gives the version.", []string{"version"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(to chan<- *prometheus.Desc) {
	describe(to, c.rooms)
	to <- c.people.desc
	describe(to, c.dialects)
	describe(to, c.media)
	describe(to, c.brake)
	describe(to, c.taps)
	describe(to, c.store)
	describe(to, c.health)
	describe(to, c.sockets)
	describe(to, c.oidc)
	describe(to, c.turn)
	describe(to, c.mail)
	describe(to, c.cluster)
	describe(to, c.peers)
	describe(to, c.hooks)
	describe(to, c.traces)
	// All metrics in each of these maps share one descriptor.
	to <- c.drops["failed"].desc
	to <- c.states[livekit.Up].desc
	to <- c.webhooks["taken"].desc
	to <- c.draining.desc
	to <- c.info
}

func describe[S any](to chan<- *prometheus.Desc, all []metric[S]) {
	for _, m := range all {
		to <- m.desc
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(to chan<- prometheus.Metric) {
	s := c.server
	sendAll(to, c.rooms, s.rooms.Stats(), true)
	for dialect, n := range s.countByDialect() {
		c.people.send(to, n, dialect)
	}
	for name, counts := range s.counts {
		sendAll(to, c.dialects, counts, true, name)
	}
	sendAll(to, c.taps, s.taps.Stats(), true)
	engine, ok := s.mediaStats()
	sendAll(to, c.media, engine, ok)
	if ok {
		for reason, m := range c.drops {
			m.send(to, engine.Dropped, reason)
		}
	}
	if s.loginLimiter != nil {
		sendAll(to, c.brake, s.loginLimiter.Stats(), true)
	}
	db, ok := s.storeStats()
	sendAll(to, c.store, db, ok)
	sendAll(to, c.health, s.health.stats(), ok)
	sockets, ok := s.mediaSockets()
	sendAll(to, c.sockets, sockets, ok)
	turned, ok := s.turnStats()
	sendAll(to, c.turn, turned, ok)
	mails, ok := s.mailStats()
	sendAll(to, c.mail, mails, ok)
	if w := s.webhooks.Load(); w != nil {
		sendAll(to, c.hooks, w.Stats(), true)
	}
	if t := s.tracer.Load(); t != nil {
		sendAll(to, c.traces, t.exporter, true)
	}
	nodes, ok := s.clusterStats()
	sendAll(to, c.cluster, nodes, ok)
	peers, ok := s.federationStats()
	sendAll(to, c.peers, peers, ok)
	if ok {
		for state, m := range c.states {
			m.send(to, peers, state.String())
		}
		for result, m := range c.webhooks {
			m.send(to, peers, result)
		}
	}
	if s.oidc != nil {
		sendAll(to, c.oidc, s.oidc.Stats(), true)
	}
	c.draining.send(to, s.Draining())
	to <- prometheus.MustNewConstMetric(c.info, gauge, 1, s.version)
}

// sendAll sends the metrics of a component if the component is present.
func sendAll[S any](to chan<- prometheus.Metric, all []metric[S], stats S, there bool, labels ...string) {
	if !there {
		return
	}
	for _, m := range all {
		m.send(to, stats, labels...)
	}
}

// countByDialect counts the visible participants that are connected through this node.
func (s *Server) countByDialect() map[string]int {
	out := map[string]int{}
	for name := range s.counts {
		out[name] = 0
	}
	for _, x := range s.rooms.Seats() {
		if !x.Kind.Hidden() {
			out[x.Dialect]++
		}
	}
	return out
}

// mediaStats returns the media engine's statistics, or false before the engine starts.
func (s *Server) mediaStats() (media.Stats, bool) {
	s.mu.Lock()
	engine := s.engine
	s.mu.Unlock()
	if engine == nil {
		return media.Stats{}, false
	}
	return engine.Stats(), true
}

// mediaSockets returns the statistics of the engine's sockets, or false before the engine starts.
func (s *Server) mediaSockets() (media.Sockets, bool) {
	s.mu.Lock()
	engine := s.engine
	s.mu.Unlock()
	if engine == nil {
		return media.Sockets{}, false
	}
	return engine.Sockets(), true
}

// storeStats returns the store's statistics, or false if it is not open.
func (s *Server) storeStats() (store.Stats, bool) {
	s.mu.Lock()
	db := s.db
	s.mu.Unlock()
	if db == nil {
		return store.Stats{}, false
	}
	return db.Stats(), true
}

// metricsHandler serves Prometheus scrapes. Each server has its own registry.
func (s *Server) metricsHandler() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(newCollector(s), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{EnableOpenMetrics: true})
}
