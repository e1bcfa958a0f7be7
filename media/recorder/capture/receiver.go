package capture

import (
	"errors"
	"time"
)

// receiver reads the packets of one track, orders them and places them on the capture's clock.
type receiver struct {
	in    *input // nil: none
	order reorderer
	clock trackClock

	// For the track's watch:
	delivered  uint64        // packets with a payload
	fault      error         // the first since the latest media
	outageFrom time.Duration // of packets that were lost for at least MinLoss; forever: none
}

// init sets how long a missing packet may take, and the function that gets the packets.
func (r *receiver) init(wait time.Duration, emit func(packet)) {
	r.order = reorderer{wait: wait, emit: r.clock.push}
	r.outageFrom = forever
	r.clock.emit = func(p packet) {
		r.count(p)
		emit(p)
	}
}

func (r *receiver) count(p packet) {
	if len(p.payload) > 0 {
		r.delivered++
	}
	if outage := time.Duration(p.missing) * audioFrame; outage >= MinLoss {
		r.outageFrom = min(r.outageFrom, p.at-outage)
		r.noteFault(p.gap)
	}
}

// noteFault stores why the track yields no media. A nil error and late audio are no such reason.
func (r *receiver) noteFault(err error) {
	if r.fault == nil && !errors.Is(err, errTooLate) {
		r.fault = err
	}
}

// setInput replaces the input, after reading the rest of the previous one.
func (r *receiver) setInput(next *input) {
	if r.in != nil && r.in != next {
		r.in.take(r.order.push)
		r.order.flush()
		r.order.started = false
		r.clock.reset()
	}
	r.in = next
}

func (r *receiver) receive(now time.Duration) {
	if r.in != nil {
		r.in.take(r.order.push)
		r.order.expire(now)
		r.clock.expire(now)
	}
}
