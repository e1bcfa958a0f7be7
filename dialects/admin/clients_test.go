package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/history"
	"dragoman/bridge/usage"
)

// lastUses is a usage.Store without rows. It has counted its dialects for 100 days.
type lastUses struct {
	usage.Store
	of map[string]time.Time
}

func (lastUses) Read(context.Context, string, usage.Day, usage.Day, func(usage.Row)) error {
	return nil
}

func (s lastUses) LastUse(_ context.Context, dialect string) (time.Time, error) {
	return s.of[dialect], nil
}

func (s lastUses) Coverage(context.Context) (map[string]usage.Coverage, error) {
	all := map[string]usage.Coverage{}
	for dialect := range s.of {
		all[dialect] = usage.Coverage{Since: daysAgo(100), Until: time.Now()}
	}
	return all, nil
}

func daysAgo(n int) time.Time { return time.Now().UTC().AddDate(0, 0, -n) }

func startWithLastUses(t *testing.T, flushErr error) *node {
	return start(t, func(c *Config) {
		c.History = func() (history.Store, time.Duration) { return nil, time.Hour }
		c.ClientsConfig = ClientsConfig{
			ClientCounts:      lastUses{of: map[string]time.Time{"never": {}, "long": daysAgo(40), "lately": daysAgo(5), "off": daysAgo(5), "gone": daysAgo(40)}},
			FlushClientCounts: func(context.Context) error { return flushErr }, CountedDialects: []string{"never", "long", "lately"},
		}
	})
}

func TestClientReportStatus(t *testing.T) {
	for _, c := range []struct {
		flushErr   error
		query, key string
		want       string
	}{
		{nil, "", full, "lately:used long:unused:40 never:unused:100 off:used history"},
		{nil, "?days=3", readOnlyKey, "lately:unused:5 long:unused:40 never:unused:100"},
		{nil, "?dialect=gone&days=50", readOnlyKey, "gone:used"},
		{errors.New("read-only database"), "", readOnlyKey, "gone:unknown lately:used long:unknown never:unknown off:used"},
	} {
		_, text := startWithLastUses(t, c.flushErr).do(http.MethodGet, "/api/v1/clients"+c.query, c.key, "")
		var report ClientReport
		if err := json.Unmarshal([]byte(text), &report); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, d := range report.Dialects {
			line := d.Dialect + ":" + d.Status
			if !d.UnusedSince.IsZero() {
				line += fmt.Sprintf(":%.0f", time.Since(d.UnusedSince).Hours()/24)
			}
			got = append(got, line)
		}
		if report.History {
			got = append(got, "history")
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %v, want %s", c.query, got, c.want)
		}
	}
}

func TestClientReportRefusals(t *testing.T) {
	n := startWithLastUses(t, nil)
	for query, want := range map[string]int{"days=0": 400, "days=367": 400, "days=x": 400, "room=a": 400, "days=%": 400, "dialect=dance": 404} {
		if status, text := n.do(http.MethodGet, "/api/v1/clients?"+query, full, ""); status != want {
			t.Errorf("%s: %d %s, want %d", query, status, text, want)
		}
	}
	if status, _ := n.do(http.MethodGet, "/api/v1/clients", "", ""); status != http.StatusUnauthorized {
		t.Errorf("without a key: %d", status)
	}
}
