package unsupported

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestListIsBounded(t *testing.T) {
	var l List
	l.Add("asn", strings.Repeat("ä", 1<<20), "\xff", time.Time{})
	for i := range 1000 {
		l.Add("k3k", strconv.Itoa(i), "", time.Time{})
		l.Add("k3k", "frequent", "", time.Time{})
	}
	r := l.Report()
	if len(r.Requests) != MaxEntries+1 || r.Evicted != 1001-MaxEntries {
		t.Fatalf("%d entries, %d evicted", len(r.Requests), r.Evicted)
	}
	if e := r.Requests[0]; e.Name != "frequent" || e.Count != 1000 {
		t.Errorf("first entry: %+v", e)
	}
	if e := r.Requests[1]; e.Name != strings.Repeat("ä", maxText) || e.UserAgent != "\ufffd" {
		t.Errorf("the other dialect's entry: %.300v", e)
	}
}
