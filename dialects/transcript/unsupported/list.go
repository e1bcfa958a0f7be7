// Package unsupported lists the requests that the dialects do not implement, as a node receives them or as they
// appear in transcripts and HAR files.
package unsupported

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"dragoman/dialects/admin"
)

// MaxEntries is the number of entries that a List stores for each dialect.
const MaxEntries = 200

// maxText is the length to which names and user agents are truncated, in characters.
const maxText = 200

// List counts requests by dialect, name and user agent. A new entry evicts its dialect's least recently used one
// from a full list. The zero value is an empty list, and is safe for concurrent use.
type List struct {
	mu      sync.Mutex
	entries map[string][]admin.UnsupportedRequest // by dialect, least recently used first
	evicted int64
}

// Add counts a request. at may be zero.
func (l *List) Add(dialect, name, userAgent string, at time.Time) {
	e := admin.UnsupportedRequest{Dialect: dialect, Name: truncate(name), UserAgent: truncate(userAgent), Count: 1, Last: at}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.entries == nil {
		l.entries = map[string][]admin.UnsupportedRequest{}
	}
	entries := l.entries[dialect]
	if i := slices.IndexFunc(entries, func(o admin.UnsupportedRequest) bool { return o.Name == e.Name && o.UserAgent == e.UserAgent }); i >= 0 {
		e.Count += entries[i].Count
		entries = slices.Delete(entries, i, i+1)
	} else if len(entries) == MaxEntries {
		l.evicted += entries[0].Count
		entries = slices.Delete(entries, 0, 1)
	}
	l.entries[dialect] = append(entries, e)
}

// truncate returns a copy, so that an entry does not retain a large frame.
func truncate(text string) string {
	return strings.ToValidUTF8(fmt.Sprintf("%.*s", maxText, text), "\ufffd")
}

// Report returns the entries, most frequent first.
func (l *List) Report() admin.UnsupportedReport {
	l.mu.Lock()
	r := admin.UnsupportedReport{Requests: []admin.UnsupportedRequest{}, Evicted: l.evicted}
	for _, entries := range l.entries {
		r.Requests = append(r.Requests, entries...)
	}
	l.mu.Unlock()
	slices.SortFunc(r.Requests, func(a, b admin.UnsupportedRequest) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Dialect, b.Dialect), cmp.Compare(a.Name, b.Name), cmp.Compare(a.UserAgent, b.UserAgent))
	})
	return r
}
