package serve

import (
	"errors"
	"strings"
	"testing"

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

func TestInvalidStreamHostIsNotQuoted(t *testing.T) {
	c := config.Development()
	c.Recorder.StreamHosts = []string{"live.example.org", "rtmp://live.example.org/app/key"}
	err := Check(c) // systemd restarts a node after any error but Problems
	if _, ok := errors.AsType[config.Problems](err); !ok || !strings.Contains(err.Error(), "recorder.stream_hosts: entry 2") || strings.Contains(err.Error(), "app/key") {
		t.Error(err)
	}
}
