package load

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"syscall"
	"time"
)

const (
	lagInterval   = 10 * time.Millisecond // between the timers that measure the scheduling lag
	usageInterval = time.Second
	maxLag        = 20 * time.Millisecond // of the 99th percentile; more would distort the times of a fast server
	maxCoreUse    = 0.9
)

// Generator describes the load on the process that has played the copies. Its measurements do not wait for the server, so
// a slow server does not change them. A server in the same process counts as part of the generator.
type Generator struct {
	Cores     int      `json:"cores"`      // GOMAXPROCS
	PeakCores float64  `json:"peak_cores"` // the CPU use in the busiest second; 0 on Windows
	CPU       Duration `json:"cpu_ms"`
	// Lag is the time by which the process's timers were late.
	Lag Percentiles `json:"lag"`
	// Limits is empty unless the generator was the limit of the run. The times are then too long.
	Limits []string `json:"limits,omitempty"`

	isOutOfFiles bool
}

// watchGenerator measures the process until ctx ends.
func watchGenerator(ctx context.Context) Generator {
	g := Generator{Cores: runtime.GOMAXPROCS(0)}
	var lag histogram
	before := cpuTime()
	sampled, used := time.Now(), before
	for due := sampled.Add(lagInterval); sleepUntil(ctx, due); due = due.Add(lagInterval) {
		lag.add(time.Since(due)) // a stall counts once for each timer that it has delayed
		if passed := time.Since(sampled); passed >= usageInterval {
			now := cpuTime()
			g.PeakCores = max(g.PeakCores, float64(100*(now-used)/passed)/100)
			g.isOutOfFiles = g.isOutOfFiles || isOutOfFiles()
			sampled, used = time.Now(), now
		}
	}
	g.CPU, g.Lag = Duration(cpuTime()-before), lag.summarize()
	return g
}

// isOutOfFiles exists because a peer connection without a socket reports no error.
func isOutOfFiles() bool {
	f, err := os.Open(os.DevNull)
	if err == nil {
		_ = f.Close()
	}
	return errors.Is(err, syscall.EMFILE)
}

func (g Generator) findLimits() (limits []string) {
	switch {
	case g.PeakCores >= maxCoreUse*float64(g.Cores):
		limits = append(limits, fmt.Sprintf("it used all of its %d cores; use a longer ramp, fewer copies, no media, or more hosts", g.Cores))
	case g.Lag.P99 > Duration(maxLag):
		limits = append(limits, fmt.Sprintf("it waited up to %s for a CPU, which the times include; give it a host of its own, or use a longer ramp", g.Lag.Max))
	}
	if g.isOutOfFiles {
		limits = append(limits, outOfFiles)
	}
	return limits
}
