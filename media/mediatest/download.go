package mediatest

import (
	"context"
	"time"
)

// Download fills the queue of Loss.Uplink as a TCP connection would, with slow start and AIMD. It returns when size bytes
// have passed, or ctx has ended. The segments exist only in that queue.
func (p *Proxy) Download(ctx context.Context, size int) {
	const segment, decrease = 1500, 0.7
	type ack struct {
		sent, due time.Time
		lost      bool
	}
	var (
		inFlight  []ack
		reducedAt time.Time
		window    = 10.0
	)
	for size > 0 {
		for l := p.loss.Load(); len(inFlight) < int(window) && size > 0; {
			wait, fits := p.queueShared(segment, l)
			inFlight = append(inFlight, ack{time.Now(), time.Now().Add(wait + 2*l.Delay), !fits})
			if fits {
				size -= segment
			}
		}
		next := inFlight[0]
		inFlight = inFlight[1:]
		select {
		case <-time.After(time.Until(next.due)):
		case <-ctx.Done():
			return
		}
		switch {
		case next.sent.Before(reducedAt): // one reduction per round trip
		case next.lost:
			window, reducedAt = max(decrease*window, 2), time.Now()
		case reducedAt.IsZero():
			window++
		default:
			window += 1 / window
		}
	}
}
