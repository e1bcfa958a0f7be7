//go:build long

package livekit

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit/livekittest"
)

// resourcesInUse returns the process's live heap, stacks, goroutines and file descriptors, by unit.
func resourcesInUse(t testing.TB) map[string]float64 {
	t.Helper()
	runtime.GC()
	runtime.GC() // empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	files, err := os.ReadDir("/proc/self/fd")
	must(t, err)
	return map[string]float64{
		"KiB-heap": float64(m.HeapAlloc >> 10), "KiB-stack": float64(m.StackInuse >> 10),
		"goroutines": float64(runtime.NumGoroutine()), "sockets": float64(len(files)),
	}
}

// BenchmarkIdlePuppets reports the resources of each of 100 puppets without tracks in one room of a LiveKit server.
func BenchmarkIdlePuppets(b *testing.B) {
	const puppets = 100
	ctx, cancel := context.WithTimeout(b.Context(), 3*time.Minute)
	defer cancel()
	lk, set := livekittest.Start(b, livekittest.Options{}), DefaultSettings()
	set.Name, set.URL, set.Key, set.Secret, set.Rooms = "lk", lk.URL(), livekittest.Key, bridge.Secret(lk.Secret()), []string{"*"}
	local := bridge.NewLocal(bridge.LocalConfig{})
	defer local.Close(ctx)
	must(b, local.Create(ctx, bridge.Spec{ID: "r", Settings: bridge.Settings{Home: "lk"}}))
	f, err := Start(Config{Servers: []Settings{set}, Cluster: "here", Node: "n", Host: local, Local: local, Media: newMediaNode(b).Engine})
	must(b, err)
	defer f.Close()
	joined := 0
	growTo := func(n int) map[string]float64 {
		for ; joined < n; joined++ {
			_, err := f.Host(local).Join(ctx, bridge.JoinRequest{Room: "r", Name: fmt.Sprint("P", joined), Kind: bridge.Guest, Dialect: "k3k"})
			must(b, err)
		}
		until(ctx, b, "the puppets", func() bool { return f.Stats().Puppets == n })
		pass(2 * measured) // until the handshakes and STUN requests have ended
		return resourcesInUse(b)
	}
	before := growTo(1)
	for unit, n := range growTo(1 + puppets) {
		defer b.ReportMetric((n-before[unit])/puppets, unit+"/puppet") // Loop deletes earlier metrics
	}
	for b.Loop() {
		cpu := cpuTime(b)
		pass(measured)
		b.ReportMetric(float64((cpuTime(b)-cpu).Microseconds())/measured.Seconds()/puppets, "µs-CPU/s/puppet")
	}
	b.ReportMetric(0, "ns/op")
}
