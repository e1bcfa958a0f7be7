package media

import (
	"sync/atomic"
	"time"
)

const (
	// flowsPerCore is the least number of flows for whose periodic work another core is woken.
	flowsPerCore = 512
	// flowsPerStep is the number of flows that a core takes at a time.
	flowsPerStep = 64
	// maxTickGap is the longest pause of the engine that the jitter buffers of clients hide.
	maxTickGap = int64(200 * time.Millisecond)
)

// runTicker runs the periodic work until the engine is closed. It sleeps while there are no flows and no outlets.
func (e *Engine) runTicker() {
	t := time.NewTicker(tick)
	defer t.Stop()
	last := e.now()
	for n := 0; ; n++ {
		if len(*e.snapshot.Load())+len(*e.outlets.Load()) == 0 {
			t.Stop()
			select {
			case <-e.quit:
				return
			case <-e.registered:
			}
			t.Reset(tick)
			last = e.now()
		}
		select {
		case <-e.quit:
			return
		case <-t.C:
		}
		e.tickFlows()
		e.tickViewers()
		now := e.now()
		e.countStall(now - last)
		last = now
		e.checkOverload(e.port.Backlog(), *e.snapshot.Load(), now)
		for _, o := range *e.outlets.Load() {
			o.tick(now)
		}
		if n%everyTenth == 0 {
			for _, pub := range e.pubs.all() {
				pub.tick(now)
			}
		}
	}
}

// countStall records a long gap between two ticks. The process's CPU use does not show that its host starves it.
func (e *Engine) countStall(gap int64) {
	if gap > maxTickGap {
		e.stalled.Add(gap)
	}
}

// tickFlows reads the transport-wide feedback and ticks the flows, on several cores if there are many.
func (e *Engine) tickFlows() {
	flows, sockets := *e.snapshot.Load(), e.port.Loops()
	var next atomic.Int64
	e.port.Spread(nil, len(flows)/flowsPerCore-1, func(any) bool {
		step := int(next.Add(1)) - 1
		if step < sockets {
			e.port.ReadFeedback(step)
			return true
		}
		first, now := min((step-sockets)*flowsPerStep, len(flows)), e.now()
		for _, f := range flows[first:min(first+flowsPerStep, len(flows))] {
			f.tick(now)
		}
		return first < len(flows)
	})
}

// tickViewers divides the budgets that are due, on several cores if there are many viewers.
func (e *Engine) tickViewers() {
	all := e.viewers.snapshot()
	var next atomic.Int64
	e.port.Spread(nil, len(all)/flowsPerCore-1, func(any) bool {
		first, now := min((int(next.Add(1))-1)*flowsPerStep, len(all)), e.now()
		for _, v := range all[first:min(first+flowsPerStep, len(all))] {
			v.tick(now)
		}
		return first < len(all)
	})
}
