package forward

import "slices"

// queuePacedRepair leaves a retransmission to sendPaced.
func (d *Down) queuePacedRepair(seq uint16, now int64) {
	number := d.extendOutgoing(seq)
	if number < d.over {
		return
	}
	if d.repeats != nil {
		r := &d.repeats[number%repeatsSize]
		if r.out == number && r.tries > 0 && now-r.at < pacedRepeatGap {
			return
		}
	}
	d.queueRepair(seq, maxCredit)
}

// sendPacedRepair handles the first queued retransmission.
func (d *Down) sendPacedRepair(now int64) {
	hasOverflowed := len(d.pace.queue) > manyRepairs
	if hasOverflowed {
		d.credit = maxCredit // the rate limits them, and a slide may have more packets than the credit
	}
	sent := d.answerNACK(d.pace.queue[0], now)
	d.pace.queue = slices.Delete(d.pace.queue, 0, 1)
	if hasOverflowed && sent > 0 {
		d.slides.excusedUntil = now + overflowTail
	}
}

// dropOutdatedRepairs gives up the packets that were sent so far if a key frame is waiting.
func (d *Down) dropOutdatedRepairs(l *Layer) {
	l.mu.Lock()
	key := l.key
	l.mu.Unlock()
	if key.known && key.seq >= d.catchUpNext {
		d.over = d.lastOut + 1
		d.slides.frame = pacedFrame{}
	}
}

// explainsKeyRequest reports whether a PLI is probably due to a frame that is still on its way. A client that does
// need a key frame repeats its request.
func (d *Down) explainsKeyRequest(now int64) bool { return now < d.slides.excusedUntil }
