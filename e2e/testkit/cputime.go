package testkit

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// CPUTime returns the time that the threads of a Linux process have run, which is more precise than the process's ticks.
func CPUTime(t testing.TB, pid int) (sum time.Duration) {
	t.Helper()
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) // the pattern is valid
	for _, path := range threads {
		var used time.Duration
		data, _ := os.ReadFile(path) // the thread may have ended
		_, _ = fmt.Sscan(string(data), &used)
		sum += used
	}
	if sum == 0 {
		t.Fatalf("cannot read the CPU time of process %d: it has ended, or the kernel has no schedstat files", pid)
	}
	return sum
}
