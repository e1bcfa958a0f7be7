package serve

import (
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"dragoman/bridge"
	"dragoman/dialects/lobby/meeting"
)

const (
	gauge   = prometheus.GaugeValue
	counter = prometheus.CounterValue
)

// about describes one metric.
type about struct {
	name, help, label string
	kind              prometheus.ValueType
}

// metric is one value that is read at scrape time.
type metric[S any] struct {
	about
	desc   *prometheus.Desc
	read   func(S) float64
	values []string // the label's value; empty if there is no label
}

func newMetric[S any, N int64 | uint64 | float64](kind prometheus.ValueType, name, help string, read func(S) N, labels ...string) metric[S] {
	name = "dragoman_" + name
	return metric[S]{
		about: about{name, help, strings.Join(labels, ", "), kind},
		desc:  prometheus.NewDesc(name, help, labels, nil),
		read:  func(s S) float64 { return float64(read(s)) },
	}
}

// with returns the metric with a value for its label.
func (m metric[S]) with(value string) metric[S] {
	m.values = []string{value}
	return m
}

func send[S any](to chan<- prometheus.Metric, stats S, all ...metric[S]) {
	for _, m := range all {
		to <- prometheus.MustNewConstMetric(m.desc, m.kind, m.read(stats), m.values...)
	}
}

// collector sends the metrics of one component at scrape time.
type collector func(to chan<- prometheus.Metric)

// Describe implements prometheus.Collector. It describes nothing, because a reload can add and remove metrics.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) { c(to) }

// export registers the metrics of a component. stats is called once per scrape.
func export[S any](r *prometheus.Registry, all []metric[S], stats func() S) {
	r.MustRegister(collector(func(to chan<- prometheus.Metric) { send(to, stats(), all...) }))
}

// exportDialects registers the connections and the visible participants of each dialect.
func exportDialects(set *dialectSet, rooms *bridge.Local) {
	connections, people := dialectMetrics(), peopleMetric()
	set.metrics.MustRegister(collector(func(to chan<- prometheus.Metric) {
		visible := map[string]int{}
		for _, d := range set.enabled {
			visible[d.settings.Name] = 0
			for _, m := range connections {
				send(to, d.counts, m.with(d.settings.Name))
			}
		}
		if set.cfg.Lobby.Enabled {
			visible[meeting.Name] = 0
			for _, m := range connections {
				send(to, &set.lobbyCounts, m.with(meeting.Name))
			}
		}
		for _, x := range rooms.Sessions() {
			visible[x.Dialect]++
		}
		for name, n := range visible {
			send(to, n, people.with(name))
		}
	}))
}

// exportFederation registers the metrics that exist while a federation is running.
func exportFederation(fed *federator) {
	all := append(federationMetrics(), peeringMetrics()...)
	fed.metrics.MustRegister(collector(func(to chan<- prometheus.Metric) {
		if stats, ok := fed.stats(); ok {
			send(to, stats, all...)
		}
	}))
}

// metricsHandler serves Prometheus scrapes: the server's own metrics, and those of the process.
func metricsHandler(e *env) http.Handler {
	process := prometheus.NewRegistry()
	process.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return promhttp.HandlerFor(prometheus.Gatherers{e.metrics, process}, promhttp.HandlerOpts{EnableOpenMetrics: true})
}
