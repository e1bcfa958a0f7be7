package media

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"dragoman/media/port"
)

// processors is the initial GOMAXPROCS, before a port raises it.
var processors = runtime.GOMAXPROCS(0)

// loops returns the number of loops of the fast engine.
func loops() int { return min(processors, port.LoopsMost) }

const (
	// gcPercent is the default GOGC for a process with an engine. Forwarding does not allocate, so collections are
	// rare even at half of Go's default, and less garbage from negotiations stays in memory.
	gcPercent = 50
	// Data channels, chat and API calls allocate much and retain nothing. From churnRate bytes a second, a heap of
	// constant size may grow by churnHeadroom bytes between collections, but by at most maxGCPercent.
	churnRate     = 2 << 20
	churnHeadroom = 64 << 20
	maxGCPercent  = 200
)

// tuning guards GOGC, which belongs to the process.
var tuning struct {
	sync.Mutex
	pacer *gcPacer // nil: the operator has set GOGC
}

// Tune configures the garbage collector for an engine; main calls it. gogc is the heap growth between collections,
// in percent. If it is 0, the GOGC variable applies. If that is unset, the growth follows the load; see gcPacer.
func Tune(gogc int) {
	tuning.Lock()
	defer tuning.Unlock()
	tuning.pacer = nil
	switch {
	case gogc > 0:
		debug.SetGCPercent(gogc)
	case gogc == 0 && os.Getenv("GOGC") == "":
		debug.SetGCPercent(gcPercent)
		tuning.pacer = &gcPacer{last: readHeap()}
		tuning.pacer.awaitCollection(gcPercent)
	}
}

// heapSample describes the heap after a collection.
type heapSample struct {
	at              time.Time
	live, allocated int64 // bytes
}

func readHeap() heapSample {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return heapSample{time.Now(), int64(s[0].Value.Uint64()), int64(s[1].Value.Uint64())}
}

// gcPacer raises GOGC while a small heap is collected often and keeps its size. A growing heap gets gcPercent, because
// the state of joining clients would otherwise be spread over more pages. The memory limit applies in both cases.
type gcPacer struct {
	last   heapSample
	steady int // consecutive collections that have found only garbage
}

// awaitCollection updates GOGC, whose value is current, after each collection until Tune replaces the pacer.
func (p *gcPacer) awaitCollection(current int) {
	runtime.AddCleanup(new(*byte), func(p *gcPacer) {
		tuning.Lock()
		defer tuning.Unlock()
		if tuning.pacer != p {
			return
		}
		next := p.choosePercent(readHeap())
		if next != current { // a change stops the world
			debug.SetGCPercent(next)
		}
		p.awaitCollection(next)
	}, p)
}

// choosePercent returns GOGC for the next collection.
func (p *gcPacer) choosePercent(now heapSample) int {
	const (
		minSteady   = 2
		maxSurvival = 10 // the inverse of the allocations' share by which a steady heap may change
		step        = 25
	)
	allocated, change := now.allocated-p.last.allocated, now.live-p.last.live
	isFrequent := float64(allocated) >= churnRate*now.at.Sub(p.last.at).Seconds()
	p.last = now
	if p.steady++; !isFrequent || maxSurvival*max(change, -change) > allocated {
		p.steady = 0
	}
	if p.steady < minSteady {
		return gcPercent
	}
	return int(min(max(100*churnHeadroom/max(now.live, 1)/step*step, gcPercent), maxGCPercent))
}
