//go:build unix

package load

import (
	"syscall"
	"time"
)

// cpuTime returns the CPU time of the process, or 0 if it is unknown.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
