package port

import (
	"math/bits"
	"sync/atomic"
)

// The states of a worker.
const (
	idle     = iota
	reserved // by a caller of Spread, which alone makes it idle again
	offered  // step is set
	working
)

// A worker shares a loop's work on another core, with a batch of its own.
type worker struct {
	state atomic.Int32
	step  func(out any) bool
	wake  chan struct{}
	done  chan struct{}
	batch Batch
}

func newWorker(p *Port, id int, d device) *worker {
	w := &worker{wake: make(chan struct{}, 1), done: make(chan struct{}, 1)}
	w.batch.init(p, d, id)
	return w
}

func (w *worker) run(quit <-chan struct{}) {
	for {
		select {
		case <-quit:
			return
		case <-w.wake:
		}
		if w.state.CompareAndSwap(offered, working) {
			runSteps(&w.batch, w.step)
			w.done <- struct{}{}
		}
	}
}

// runSteps sends after each step, because sending is most of the work that is to be shared.
func runSteps(out any, step func(out any) bool) {
	b, _ := out.(*Batch)
	for step(out) {
		if b != nil {
			b.Flush()
		}
	}
}

// Spread calls step until it reports false, concurrently in the calling goroutine and in up to workers idle workers.
// out is the caller's *Batch or nil, and each worker passes its own. Packets stay in order: out is flushed first, and
// the packets of all steps have been sent when Spread returns. It does not wait for a worker that has not started.
func (p *Port) Spread(out any, workers int, step func(out any) bool) {
	if b, _ := out.(*Batch); b != nil {
		b.Flush()
	}
	var taken uint64
	for i, w := range p.workers {
		if workers > 0 && w.state.CompareAndSwap(idle, reserved) {
			w.step, taken, workers = step, taken|1<<i, workers-1
			w.state.Store(offered)
			select {
			case w.wake <- struct{}{}:
			default: // it has not seen the previous offer yet
			}
		}
	}
	runSteps(out, step)
	for ; taken != 0; taken &= taken - 1 {
		w := p.workers[bits.TrailingZeros64(taken)]
		if !w.state.CompareAndSwap(offered, reserved) {
			<-w.done
		}
		w.step = nil
		w.state.Store(idle)
	}
}
