package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/usage"
)

// DefaultClientDays is the period of the report of the clients in use, unless the request has another.
const DefaultClientDays = 30

// clientFlushTimeout is how long a node tries to write its counts for a report. A survey waits longer.
const clientFlushTimeout = 1200 * time.Millisecond

// ClientsConfig is the part of Config for the report of the clients in use.
type ClientsConfig struct {
	// ClientCounts has the counts of all nodes. If it is nil, the report does not exist.
	ClientCounts usage.Store
	// FlushClientCounts writes this node's counts to ClientCounts.
	FlushClientCounts func(context.Context) error
	// CountedDialects names the dialects that are enabled on this node.
	CountedDialects []string
}

// ClientReport is the response to GET /api/v1/clients.
type ClientReport struct {
	Days       []string     `json:"days"` // the dates of the period in UTC, oldest first
	Dialects   []DialectUse `json:"dialects"`
	History    bool         `json:"history"` // the request's key can search the call history
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// DialectUse is the use of one dialect. Its last use may be before the period.
type DialectUse struct {
	Dialect string `json:"dialect"`
	Enabled bool   `json:"enabled"` // on any node that has responded
	Status  string `json:"status"`
	// CountedSince is the time since which all nodes have counted the dialect.
	CountedSince time.Time `json:"counted_since,omitzero"`
	// UnusedSince is set with DialectUnused. It is the later of the last use and CountedSince.
	UnusedSince time.Time `json:"unused_since,omitzero"`
	usage.Summary
}

// The values of DialectUse.Status.
const (
	DialectUsed    = "used"    // in the period
	DialectUnused  = "unused"  // in the part of the period that has been counted
	DialectUnknown = "unknown" // no use is stored, but the counts of a node are missing
)

// clientsAPI serves the report of the clients in use.
type clientsAPI struct {
	*Dialect
	flush   topic[struct{}, []string] // a node writes its counts, and names its dialects
	reading chan struct{}             // semaphore, because a report of a year can take seconds
}

func (d *Dialect) mountClients(mux *http.ServeMux) {
	if d.cfg.ClientCounts == nil {
		return
	}
	const maxReports = 2
	a := clientsAPI{Dialect: d, reading: make(chan struct{}, maxReports)}
	a.flush = newTopic(d, "clients", func(ctx context.Context, _ struct{}) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, clientFlushTimeout)
		defer cancel()
		return d.cfg.CountedDialects, d.cfg.FlushClientCounts(ctx)
	})
	mux.Handle("GET /api/v1/clients", d.guard(a.report))
}

func (a clientsAPI) report(w http.ResponseWriter, r *http.Request) error {
	days, only, err := parseClientsQuery(r.URL.RawQuery)
	if err != nil {
		return err
	}
	ctx := r.Context()
	select {
	case a.reading <- struct{}{}:
		defer func() { <-a.reading }()
	case <-ctx.Done():
		return ctx.Err()
	}
	nodes, unanswered := a.flush.survey(ctx, struct{}{})
	enabled := slices.Clone(a.cfg.CountedDialects)
	for _, n := range nodes {
		enabled = append(enabled, n.Data...)
	}
	report := ClientReport{Dialects: []DialectUse{}, Unanswered: unanswered}
	if err := a.fillReport(ctx, &report, enabled, only, days); err != nil {
		return err
	}
	_, _, err = a.openHistory(r)
	report.History = err == nil
	// Indentation would multiply the size of the series.
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	_ = json.NewEncoder(w).Encode(report) // fails only if the client has gone
	return nil
}

func parseClientsQuery(raw string) (days int, dialect string, err error) {
	values, err := url.ParseQuery(raw)
	if err != nil {
		return 0, "", bridge.Errorf(bridge.BadRequest, "invalid query: percent-encode its values")
	}
	for key := range values {
		if key != "days" && key != "dialect" {
			return 0, "", bridge.Errorf(bridge.BadRequest, "invalid parameter %.40q: expected days or dialect", key)
		}
	}
	days, err = strconv.Atoi(cmp.Or(values.Get("days"), strconv.Itoa(DefaultClientDays)))
	if err != nil || days < 1 || days > usage.RetentionDays {
		return 0, "", bridge.Errorf(bridge.BadRequest, `invalid parameter "days": expected a number from 1 to %d`, usage.RetentionDays)
	}
	return days, values.Get("dialect"), nil
}

// fillReport adds the days, the enabled dialects, and the others that were used in the period. only may name one.
func (a clientsAPI) fillReport(ctx context.Context, report *ClientReport, enabled []string, only string, days int) error {
	last := usage.DayOf(time.Now())
	first := last - usage.Day(days) + 1
	for day := first; day <= last; day++ {
		report.Days = append(report.Days, day.String())
	}
	coverage, err := a.cfg.ClientCounts.Coverage(ctx)
	if err != nil {
		return err
	}
	names := slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Clone(enabled), maps.Keys(coverage)))))
	if only != "" {
		if !slices.Contains(names, only) {
			return bridge.Errorf(bridge.NotFound, "the dialect %.40q has never been counted: expected one of %v", only, names)
		}
		names = []string{only}
	}
	for _, name := range names {
		u := DialectUse{Dialect: name, Enabled: slices.Contains(enabled, name), CountedSince: coverage[name].Since}
		if u.Summary, err = usage.Summarize(ctx, a.cfg.ClientCounts, name, first, last); err != nil {
			return err
		}
		if u.LastUse, err = a.cfg.ClientCounts.LastUse(ctx, name); err != nil {
			return err
		}
		u.setStatus(first, len(report.Unanswered) == 0)
		if u.Enabled || u.Status != DialectUnused || only != "" {
			report.Dialects = append(report.Dialects, u)
		}
	}
	return nil
}

// setStatus decides whether the dialect is in use. complete means that all nodes have written their counts.
func (u *DialectUse) setStatus(first usage.Day, complete bool) {
	switch {
	case !u.LastUse.IsZero() && usage.DayOf(u.LastUse) >= first:
		u.Status = DialectUsed
	case !complete:
		u.Status = DialectUnknown
	default:
		u.Status, u.UnusedSince = DialectUnused, u.CountedSince
		expired := time.Now().AddDate(0, 0, 1-usage.RetentionDays).Truncate(24 * time.Hour).UTC()
		for _, t := range []time.Time{u.LastUse, expired} {
			if t.After(u.UnusedSince) {
				u.UnusedSince = t
			}
		}
	}
}
