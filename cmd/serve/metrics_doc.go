package serve

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// about is what is said of one metric.
type about struct {
	name, help, label string
	kind              prometheus.ValueType
}

func tell[S any](to *[]about, all ...metric[S]) {
	for _, m := range all {
		if !slices.Contains(*to, m.about) {
			*to = append(*to, m.about)
		}
	}
}

// about lists all metrics there are, by name.
func (c *collector) about() (all []about) {
	tell(&all, c.rooms...)
	tell(&all, c.people)
	tell(&all, c.dialects...)
	tell(&all, c.media...)
	tell(&all, c.drops["failed"])
	tell(&all, c.brake...)
	tell(&all, c.taps...)
	tell(&all, c.store...)
	tell(&all, c.health...)
	tell(&all, c.sockets...)
	tell(&all, c.oidc...)
	tell(&all, c.turn...)
	tell(&all, c.mail...)
	tell(&all, c.hooks...)
	tell(&all, c.traces...)
	tell(&all, c.cluster...)
	tell(&all, c.peers...)
	for _, m := range c.states {
		tell(&all, m)
	}
	tell(&all, c.webhooks["taken"])
	tell(&all, c.draining)
	all = append(all, about{"dragoman_build_info", "Always 1; the label gives the version.", "version", gauge})
	slices.SortFunc(all, func(a, b about) int { return cmp.Compare(a.name, b.name) })
	return all
}

// writeMetrics writes the table of all metrics, in Markdown.
func writeMetrics(w io.Writer, all []about) error {
	var b strings.Builder
	b.WriteString("# Metrics\n\nThe admin listener answers `GET /metrics` in Prometheus' format. Besides these there are those of Go and of the process.\n" +
		"A part that is not switched on has none. No label names a room, a person or an address.\n\n| metric | type | label | what |\n|---|---|---|---|\n")
	for _, m := range all {
		kind := "counter"
		if m.kind == gauge {
			kind = "gauge"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", m.name, kind, m.label, m.help)
	}
	_, err := io.WriteString(w, b.String())
	return err
}
