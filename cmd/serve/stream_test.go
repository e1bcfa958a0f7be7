package serve

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/cluster/load"
	"dragoman/config"
)

func TestBusyNodeStartsNoPicture(t *testing.T) {
	for _, c := range []struct {
		status            load.Status
		cores             float64
		starting          int
		starts, continues bool
	}{
		{load.Status{CPU: 0.7}, 2, 0, true, true},
		{load.Status{CPU: 0.3}, 2, 2, false, true},
		{load.Status{CPU: 0.3}, 2, 3, false, false},
		{load.Status{CPU: 0.3}, 16, 3, true, true},
		{load.Status{Level: load.Busy}, 2, 0, false, true},
		{load.Status{Level: load.Full}, -1, 0, false, false},
		{load.Status{}, -1, 100, true, true},
	} {
		limits := load.Limits{Cores: c.cores, Busy: 0.75, Full: 0.9}
		if hasRoomForPicture(c.status, limits, c.starting, false) != c.starts || hasRoomForPicture(c.status, limits, c.starting, true) != c.continues {
			t.Errorf("%+v", c)
		}
	}
}

// busyChildren use more CPU time between two readings than the node's own process could.
type busyChildren struct{ readings atomic.Int64 }

func (c *busyChildren) CPUTime() time.Duration {
	return time.Duration(c.readings.Add(1)) * 1000 * time.Hour
}

func TestChildrenCountAsLoad(t *testing.T) {
	c := free()
	c.Load.Cores = 1000
	s, err := New(withStore(t, c), Options{})
	noError(t, err)
	s.children = new(busyChildren)
	noError(t, s.Start(t.Context()))
	defer func() { noError(t, s.Close()) }()
	wait(t, "the load", func() bool { return s.monitor.load.Status().CPU >= 1 })
	if s.monitor.admitsPicture(0, false) || !s.monitor.mustDegradePictures() {
		t.Error("the node starts another picture, or does not degrade the running ones")
	}
}

func TestInvalidStreamHostIsNotQuoted(t *testing.T) {
	c := config.Development()
	c.Recorder.StreamHosts = []string{"live.example.org", "rtmp://live.example.org/app/key"}
	err := Check(c) // systemd restarts a node after any error but Problems
	if _, ok := errors.AsType[config.Problems](err); !ok || !strings.Contains(err.Error(), "recorder.stream_hosts: entry 2") || strings.Contains(err.Error(), "app/key") {
		t.Error(err)
	}
}
