//go:build long && !race

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

// BenchmarkJoins starts meetings of Ahoy clients, which open a peer connection for each person, on a whole node of this
// build and of the previous release. The times include the clients' own work. Use -benchtime=1x.
func BenchmarkJoins(b *testing.B) {
	for _, size := range []int{10, 30} {
		b.Run(fmt.Sprint(size, "/previous"), func(b *testing.B) { measureJoins(b, previousRelease, size) })
		b.Run(fmt.Sprint(size, "/this"), func(b *testing.B) { measureJoins(b, "", size) })
	}
}

// arrivals records when a client first hears each of the others.
type arrivals struct {
	mu    sync.Mutex
	heard []uint32
	times chan time.Time
}

func (a *arrivals) add(source uint32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Contains(a.heard, source) {
		a.heard = append(a.heard, source)
		a.times <- time.Now()
	}
}

func measureJoins(b *testing.B, binary string, size int) {
	c := &testCluster{TB: b, dir: b.TempDir()}
	c.keys, c.database = c.keyFile("keys"), "sqlite:"+c.dir+"/db"
	n := &node{t: c, name: "n0", binary: binary, extra: []string{"DRAGOMAN_MEDIA_MAX_SPEAKERS=0", "DRAGOMAN_LOAD_CORES=0"}}
	n.start()
	ctx, cancel := context.WithTimeout(b.Context(), 30*time.Second)
	defer cancel()
	idle, percent, start := n.readAnonymousKiB(), c.measureCPU([]*node{n}), time.Now()
	first, last := make([]time.Duration, size), make([]time.Duration, size)
	var clients sync.WaitGroup
	var missing atomic.Int64 // subscriptions without audio at the timeout
	for i := range size {
		a := &arrivals{times: make(chan time.Time, size)}
		media := synth.Config{Sparse: true, FPS: 2, Bitrate: 20_000, OnAudio: a.add}
		p := c.newCaller(n, "class", "ahoy", driver.Options{Name: fmt.Sprint("Participant ", i), Media: media})
		clients.Go(func() {
			if err := p.joinAndPublish(ctx); err != nil {
				b.Logf("%s: %v", p.Name, err)
			}
			for heard := range size - 1 {
				select {
				case at := <-a.times:
					last[i] = at.Sub(start)
					first[i] = cmp.Or(first[i], last[i])
				case <-ctx.Done():
					missing.Add(int64(size - 1 - heard))
					return
				}
			}
		})
	}
	clients.Wait()
	slices.Sort(first)
	slices.Sort(last)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(missing.Load()), "missing")
	b.ReportMetric(float64(first[size/2].Milliseconds()), "ms-to-first")
	b.ReportMetric(float64(last[size/2].Milliseconds()), "ms-to-all")
	b.ReportMetric(percent()/100*float64(time.Since(start).Milliseconds())/float64(size), "CPU-ms/person")
	b.ReportMetric(float64((n.readAnonymousKiB()-idle)/size), "KiB/person")
}

// readAnonymousKiB returns the node's resident memory without the pages of its program.
func (n *node) readAnonymousKiB() int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.cmd.Process.Pid))
	n.t.check(err)
	size, err := strconv.Atoi(regexp.MustCompile(`RssAnon:\s*(\d+)`).FindStringSubmatch(string(status))[1])
	n.t.check(err)
	return size
}
