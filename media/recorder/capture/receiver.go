package capture

import "time"

// receiver reads the packets of one track, orders them and places them on the capture's clock.
type receiver struct {
	in    *input // nil: none
	order reorderer
	clock trackClock
}

// init sets how long a missing packet may take, and the function that gets the packets.
func (r *receiver) init(wait time.Duration, emit func(packet)) {
	r.order = reorderer{wait: wait, emit: r.clock.push}
	r.clock.emit = emit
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
