package media

import (
	"sync/atomic"
	"time"

	"dragoman/media/estimate"
)

// capacity is a connection's part in the bandwidth estimate of its viewer.
type capacity struct {
	probing atomic.Bool
	sent    atomic.Pointer[estimate.History] // nil if outgoing packets have no transport-wide sequence numbers

	// Guarded by the viewer's estimateMu.
	connection estimate.Connection
	worst      uint8 // highest fraction lost reported since the last loss sample

	// Used by the ticker.
	owed                     int    // bytes of padding that wait for the end of a frame
	bytes, packets, repeated uint64 // the counters of video that the estimator has
}

// history returns the History that assigns transport-wide sequence numbers, or nil. If begin is set, it creates a
// missing one.
func (f *flow) history(begin bool) *estimate.History {
	if begin && f.capacity.sent.Load() == nil {
		f.capacity.sent.Store(&estimate.History{})
	}
	return f.capacity.sent.Load()
}

// updateCapacity calls update with the viewer's estimateMu held. It does nothing for a flow without a viewer.
func (f *flow) updateCapacity(update func(c *capacity)) {
	if v := f.viewer; v != nil {
		v.estimateMu.Lock()
		defer v.estimateMu.Unlock()
		update(&f.capacity)
	}
}

// hasFeedback reports whether the client has ever sent transport-wide feedback.
func (f *flow) hasFeedback() bool { return f.feedbackAt.Load() != 0 }

// handleTWCC passes transport-wide feedback to the bandwidth estimator.
func (f *flow) handleTWCC(b []byte) {
	if f.relay != nil {
		f.relay.handleTWCC(b)
		return
	}
	sent := f.history(false)
	if sent == nil {
		return
	}
	now := f.now()
	f.feedbackAt.Store(now)
	f.updateCapacity(func(c *capacity) {
		if !c.connection.TWCC(time.Duration(now), sent, b) {
			f.malformed.Add(1)
		}
	})
}

// sendProbe sends the padding of a running bandwidth probe.
func (f *flow) sendProbe(now int64) {
	if !f.capacity.probing.Load() {
		return
	}
	if f.relay != nil {
		f.relay.sendProbe(now)
		return
	}
	f.updateCapacity(func(c *capacity) {
		if e := f.viewer.estimator; e.Probing(time.Duration(now)) {
			c.owed += e.Padding(time.Duration(now))
			f.due.Mark()
		} else {
			c.owed = 0
			c.probing.Store(false)
		}
	})
	for _, snd := range *f.outs.Load() {
		if snd.kind == video {
			f.capacity.owed -= snd.down.Pad(now, f.capacity.owed)
		}
	}
}

// estimateFromReports gives the estimator the send rate of a connection without transport-wide feedback. If lossDue
// is set, it adds the higher of the reported loss and the share of retransmitted packets, because retransmissions on
// the media SSRC hide loss from receiver reports.
func (f *flow) estimateFromReports(now int64, lossDue bool) {
	if f.viewer == nil || f.hasFeedback() {
		return
	}
	var bytes, packets, repeated uint64
	for _, snd := range *f.outs.Load() {
		if snd.kind == video {
			c := snd.down.Stats()
			bytes += c.Bytes - c.RepeatedBytes
			packets += c.Packets
			repeated += c.Repeated - c.Retransmitted
		}
	}
	if packets == 0 {
		return
	}
	f.updateCapacity(func(c *capacity) {
		c.connection.Sent(time.Duration(now), int(bytes-min(c.bytes, bytes)))
		c.bytes = bytes
		if lossDue {
			c.sampleLoss(now, packets, repeated)
		}
	})
}

// sampleLoss reports the loss since the previous sample. Paused video has none, so that the estimate recovers.
func (c *capacity) sampleLoss(now int64, packets, repeated uint64) {
	const few = 20 // smaller samples are not significant
	sent, again := packets-c.packets, repeated-c.repeated
	if sent >= few {
		c.connection.Loss(time.Duration(now), max(c.worst, uint8(min(again*256/sent, 255))))
	} else if c.worst == 0 && again == 0 {
		c.connection.Loss(time.Duration(now), 0)
	}
	c.packets, c.repeated, c.worst = packets, repeated, 0
}
