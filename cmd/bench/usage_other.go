//go:build !unix

package bench

import (
	"runtime"
	"runtime/metrics"
	"time"
)

// cpuTime returns the Go runtime's estimate of this process's CPU time.
func cpuTime() time.Duration {
	runtime.GC() // updates the metrics
	s := []metrics.Sample{{Name: "/cpu/classes/total:cpu-seconds"}, {Name: "/cpu/classes/idle:cpu-seconds"}}
	metrics.Read(s)
	return time.Duration((s[0].Value.Float64() - s[1].Value.Float64()) * float64(time.Second))
}

// memoryUsage returns the bytes that the Go runtime has obtained from the system.
func memoryUsage() int {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.Sys)
}
