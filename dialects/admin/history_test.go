package admin

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/history"
)

func TestHistoryRefusals(t *testing.T) {
	off := start(t, nil)
	on := start(t, func(c *Config) { c.History = func() (history.Store, time.Duration) { return nil, time.Hour } })
	for _, c := range []struct {
		node      *node
		path, key string
		status    int
		text      string
	}{
		{off, "", full, 501, "history.retention"},
		{off, "/x", full, 501, "history.retention"},
		{on, "", "", 401, "needs a key"},
		{on, "", readOnlyKey, 403, "read_only"},
		{on, "/x", readOnlyKey, 403, "read_only"},
		{on, "/x", full, 404, "expected an ID"},
		{on, "?limit=501", full, 400, "1 to 500"},
		{on, "?after=1_x", full, 400, "previous page"},
		{on, "?user=ann", full, 400, "room, name"},
		{on, "?client=" + strings.Repeat("c", 999), full, 400, "at most"},
		{on, "?name=100%", full, 400, "percent-encode"},
		{on, "?from=2026-03-01T14:00:00+01:00", full, 400, "%2B"},
		{on, "?from=2026-03-02T00:00:00Z&to=2026-03-01T00:00:00Z", full, 400, "is before"},
	} {
		if status, text := c.node.do(http.MethodGet, "/api/v1/history"+c.path, c.key, ""); status != c.status || !strings.Contains(text, c.text) {
			t.Errorf("%s: %d %s, want %d with %q", c.path, status, text, c.status, c.text)
		}
	}
}
