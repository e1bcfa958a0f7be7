package listen

import (
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/config"
)

func TestUnidentified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		cfg := config.Default().HTTP
		g := NewGroup(t.Context(), cfg, nil, slog.New(slog.NewTextHandler(&log, nil)))
		connect := func(n int) map[net.Conn]func() {
			all := map[net.Conn]func(){}
			for range n {
				c, _ := net.Pipe() // all have the same address
				all[c] = g.unidentified.add(c)
			}
			return all
		}
		// A class of 200 connects at the same moment, while idle connections have used up the limit.
		idle, class := connect(cfg.MaxUnidentified), connect(200*12)
		time.Sleep(cfg.HeaderTimeout - time.Second) // virtual time
		for _, settle := range class {
			settle()
			settle()
		}
		time.Sleep(time.Hour) // virtual time
		for wantOpen, all := range map[bool]map[net.Conn]func(){false: idle, true: class} {
			for c := range all {
				if open := c.SetDeadline(time.Time{}) == nil; open != wantOpen {
					t.Fatalf("open: %t, want %t", open, wantOpen)
				}
			}
		}
		if got, want := g.Unidentified(), (UnidentifiedStats{Evicted: 2400, Expired: int64(len(idle) - 2400)}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		if strings.Count(log.String(), "http.max_unidentified") != 1 {
			t.Errorf("want one warning that names the limit:\n%s", &log)
		}
	})
}
