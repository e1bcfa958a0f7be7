package link

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
)

// Clock skew is logged once, and again only after the clocks have agreed in between.
func TestClockSkewWarning(t *testing.T) {
	var log bytes.Buffer
	p := &peer{Peer: Peer{ID: "n2"}, direct: &session{}}
	m := &Mesh{cfg: Config{Log: slog.New(slog.NewTextHandler(&log, nil))}}
	m.peers = map[bridge.NodeID]*peer{"n2": p}
	now := time.Now()
	for _, c := range []struct {
		ahead time.Duration
		lines int
	}{{time.Second, 0}, {-10 * time.Minute, 1}, {-10 * time.Minute, 1}, {0, 1}, {time.Minute, 2}} {
		m.compareClocks(p, Beat{At: now.Add(c.ahead).UnixMilli()}, now)
		if n := strings.Count(log.String(), "remote_node=n2"); n != c.lines {
			t.Errorf("%s: %d lines, want %d: %s", c.ahead, n, c.lines, log.String())
		}
		if got := m.Stats().Skew; (got - c.ahead.Abs()).Abs() > time.Millisecond {
			t.Errorf("%s: the skew is %s", c.ahead, got)
		}
	}
	if m.compareClocks(p, Beat{}, now); m.Stats().Skew < 59*time.Second {
		t.Error("a heartbeat without a timestamp changed the skew")
	}
}
