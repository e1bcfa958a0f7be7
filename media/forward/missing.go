package forward

import "time"

// missing lists a layer's missing packets, to be requested by NACK (RFC 4585, 6.2.1).
type missing struct {
	list [maxMissing]gap // oldest first
	n    int
}

// gap is one missing packet.
type gap struct {
	seq   uint64
	since int64
	asked int64 // time of the last NACK
	tries int
}

const (
	maxMissing = 256
	maxTries   = 10
	reorder    = int64(5 * time.Millisecond)  // wait this long for a reordered packet before the first NACK
	retry      = int64(40 * time.Millisecond) // wait before the next NACK, multiplied by the number of tries
)

// add records a range of missing packets. It reports false if there are too many to recover.
func (m *missing) add(from, to uint64, now int64) bool {
	if to-from > uint64(maxMissing-m.n) {
		m.n = 0
		return false
	}
	for seq := from; seq < to; seq++ {
		m.list[m.n] = gap{seq: seq, since: now}
		m.n++
	}
	return true
}

// remove deletes a packet that has arrived, and reports whether it had been NACKed.
func (m *missing) remove(seq uint64) (asked bool) {
	for i := range m.list[:m.n] {
		if m.list[i].seq == seq {
			asked = m.list[i].tries > 0
			copy(m.list[i:], m.list[i+1:m.n])
			m.n--
			return asked
		}
	}
	return false
}

// due appends the sequence numbers to NACK now. It deletes packets that have reached maxTries or are older than
// oldest, and returns their count.
func (m *missing) due(now int64, oldest uint64, out []uint16) (_ []uint16, lost int) {
	keep := 0
	for i := range m.list[:m.n] {
		g := m.list[i]
		if g.tries >= maxTries || g.seq < oldest {
			lost++
			continue
		}
		wait := reorder
		if g.tries > 0 {
			wait = retry * int64(g.tries)
		}
		if now-max(g.asked, g.since) >= wait {
			g.asked = now
			g.tries++
			out = append(out, uint16(g.seq))
		}
		m.list[keep] = g
		keep++
	}
	m.n = keep
	return out, lost
}

// AbandonMissing makes the next Tick give up the missing video, and the missing audio that was requested once. It is
// for a receiver that drops packets itself, where retransmissions would displace other packets. Key frames would
// too, so they are requested less often for the next second.
func (l *Layer) AbandonMissing(now int64) {
	l.fewKeysUntil.Store(now + int64(time.Second))
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.missing.n {
		g := &l.missing.list[i]
		if g.tries > 0 || l.Codec != Sound && now-g.since >= reorder {
			g.tries = maxTries
		}
	}
}
