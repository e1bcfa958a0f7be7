package listen

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestExcessConnectionsAreBounded(t *testing.T) {
	slots := &Slots{most: 1}
	var all []*slotConn
	for range 1 + MaxExcess {
		c, _ := net.Pipe()
		all = append(all, slots.add(c))
	}
	if slots.add(nil) != nil || all[1].takeSlot() {
		t.Fatal("a connection is served above the limit")
	}
	all[0].Close()
	if !all[1].takeSlot() || all[2].takeSlot() {
		t.Error("the free slot did not go to exactly one waiting connection")
	}
	for _, c := range all {
		c.Close()
	}
	if slots.used != 0 || slots.excess != 0 {
		t.Errorf("%d and %d connections are still counted", slots.used, slots.excess)
	}
}

func TestBodyTimeoutEndsWithTheBody(t *testing.T) {
	const timeout = 100 * time.Millisecond
	slow := withBodyTimeout(timeout, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		select {
		case <-time.After(3 * timeout):
			w.WriteHeader(http.StatusNoContent)
		case <-r.Context().Done():
		}
	}))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: slow}
	go func() { _ = server.Serve(l) }()
	defer server.Close()
	r, err := http.Post("http://"+l.Addr().String(), "text/plain", strings.NewReader("all"))
	if err != nil {
		t.Fatal(err)
	}
	r.Body.Close()
	if r.StatusCode != http.StatusNoContent {
		t.Errorf("a slow answer: %s", r.Status)
	}
}
