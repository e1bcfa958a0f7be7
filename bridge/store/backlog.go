package store

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

const (
	// backlogTick is the pause between two samples of the scheduler's latency.
	backlogTick = 50 * time.Millisecond
	// maxExcusedChecks bounds how long a lack of CPU time can hide an outage.
	maxExcusedChecks = 5
)

// cpuBacklog detects that a health check has mostly waited for CPU time, so that its timeout says nothing about the
// database. The zero value is ready for use.
type cpuBacklog struct {
	addedLatency time.Duration // for tests

	start   atomic.Pointer[time.Time] // of the running check; may be nil
	ticks   atomic.Int64
	excuses atomic.Int64 // left until a check passes again
	excused atomic.Bool  // the last check
}

// watch samples the scheduler until stop is called.
func (b *cpuBacklog) watch(ctx context.Context) (stop func()) {
	b.ticks.Store(0)
	b.start.Store(new(time.Now()))
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for bridge.Sleep(ctx, backlogTick+b.addedLatency) {
			runtime.Gosched() // a timer's goroutine runs before those that are waiting
			b.ticks.Add(1)
		}
	}()
	return func() {
		cancel()
		b.start.Store(nil)
	}
}

// excusesTimeout reports whether less than half of the samples have run.
func (b *cpuBacklog) excusesTimeout() bool {
	start := b.start.Load()
	return start != nil && b.excuses.Load() > 0 && b.ticks.Load() < int64(time.Since(*start)/backlogTick/2)
}

// judge returns the result of a check that has ended with err. An excused timeout never ends an outage.
func (b *cpuBacklog) judge(ctx context.Context, err error) error {
	b.excused.Store(false)
	switch {
	case err == nil:
		b.excuses.Store(maxExcusedChecks)
	case hasTimedOut(ctx) && b.excusesTimeout():
		b.excuses.Add(-1)
		b.excused.Store(true)
		return nil
	default:
		b.excuses.Store(0)
	}
	return err
}
