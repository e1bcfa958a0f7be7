// Package frames receives the tracks of publications for recordings and live pictures. It orders their packets, places
// them on the node's clock, and assembles video frames.
package frames

import "time"

// Options sets how long a Receiver waits.
type Options struct {
	// Wait is how long a missing packet may take to be retransmitted.
	Wait time.Duration
	// WaitPerPacket extends Wait for each packet of a hole, by up to 2 s. Browsers pace their retransmissions.
	WaitPerPacket time.Duration
	// LateWindow is how long late packets are held, to tell a stall from a jump of the timestamps.
	LateWindow time.Duration
	// ReportWait replaces LateWindow while audio awaits the first sender report after a break.
	ReportWait time.Duration
}

// Receiver reads the packets of one track, orders them and places them on the clock. It is not safe for concurrent use.
type Receiver struct {
	in    *Input // nil: none
	order reorderer
	clock trackClock
}

// NewReceiver creates a Receiver without an input. emit gets the packets in order, and may retain them.
func NewReceiver(o Options, emit func(Packet)) *Receiver {
	r := new(Receiver)
	r.init(o, emit)
	return r
}

func (r *Receiver) init(o Options, emit func(Packet)) {
	r.order = reorderer{wait: o.Wait, perPacket: o.WaitPerPacket, emit: r.clock.push}
	r.clock = trackClock{emit: emit, lateWindow: o.LateWindow, reportWait: o.ReportWait}
}

// Input returns the current input, or nil.
func (r *Receiver) Input() *Input { return r.in }

// SetInput replaces the input, after reading the rest of the previous one. next may be nil.
func (r *Receiver) SetInput(next *Input) {
	if r.in != nil && r.in != next {
		r.in.take(r.order.push)
		r.order.flush()
		r.order.started = false
		r.clock.reset()
	}
	r.in = next
}

// Receive empties the input's queue, and emits the packets that no longer wait. The caller chooses how often it polls.
func (r *Receiver) Receive(now time.Duration) {
	if r.in != nil {
		r.in.take(r.order.push)
		r.order.expire(now)
		r.clock.expire(now)
	}
}

// HasUnplaced reports whether packets are held until their time is known.
func (r *Receiver) HasUnplaced() bool { return len(r.clock.held) > 0 }
