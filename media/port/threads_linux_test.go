package port

import (
	"runtime"
	"testing"
)

// Each loop raises GOMAXPROCS by one until its port closes.
func TestLoopsHaveThreads(t *testing.T) {
	was := runtime.GOMAXPROCS(0)
	ports := []*Port{open(t, Config{Addr: "127.0.0.1:0", Loops: 2}), open(t, Config{Addr: "127.0.0.1:0"})}
	if got := runtime.GOMAXPROCS(0); got != was+3 {
		t.Errorf("%d threads with three loops, %d without", got, was)
	}
	for _, p := range append(ports, ports...) {
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if got := runtime.GOMAXPROCS(0); got != was {
		t.Errorf("%d threads at the end, %d at the start", got, was)
	}
}
