package port

import (
	"testing"
	"time"
)

func TestBacklogLastsUntilTheSocketIsEmpty(t *testing.T) {
	const ms = time.Millisecond
	l, now := &loop{}, int64(1)
	p := &Port{cfg: Config{Now: func() int64 { return now }}, loops: []*loop{{}, l}}
	for i, read := range []struct {
		batched    bool
		packets    int
		took, want time.Duration
	}{
		{true, inboxSize, 0, 0},
		{true, inboxSize, 90 * ms, 100 * ms},
		{true, 3, 0, 0},
		{false, 1, 0, 0},
		{false, 1, 0, 100 * ms},
		{false, 1, ms, 0},
	} {
		now += int64(100 * ms)
		l.in.n = read.packets
		if l.recordBacklog(read.batched, int64(read.took), now); p.Backlog() != read.want {
			t.Errorf("read %d: the backlog is %s, want %s", i, p.Backlog(), read.want)
		}
	}
}
