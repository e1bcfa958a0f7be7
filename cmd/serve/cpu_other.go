//go:build !unix

package serve

import (
	"runtime/metrics"
	"time"
)

// cpuTime returns the Go runtime's estimate of this process's CPU time, which advances with each garbage collection.
func cpuTime() time.Duration {
	s := []metrics.Sample{{Name: "/cpu/classes/total:cpu-seconds"}, {Name: "/cpu/classes/idle:cpu-seconds"}}
	metrics.Read(s)
	return time.Duration((s[0].Value.Float64() - s[1].Value.Float64()) * float64(time.Second))
}
