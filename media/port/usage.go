package port

import "time"

// LoopUsage holds the counters of one loop.
type LoopUsage struct {
	Busy    time.Duration // not waiting for packets
	Packets uint64        // read
	Dropped uint64        // by the kernel, because the socket's receive buffer was full
}

// Usage returns the counters of each loop.
func (p *Port) Usage() []LoopUsage {
	all := make([]LoopUsage, len(p.loops))
	for i, l := range p.loops {
		all[i] = LoopUsage{Busy: time.Duration(l.busy.Load()), Packets: l.packets.Load()}
		if d, ok := l.dev.(interface{ dropped() uint64 }); ok {
			all[i].Dropped = d.dropped()
		}
	}
	return all
}

// Busiest returns how long the busiest loop worked between two results of Usage, which are period apart. A loop whose
// socket dropped more than 1 % of its packets counts as busy all the time.
func Busiest(before, after []LoopUsage, period time.Duration) (most time.Duration) {
	for i, was := range before {
		is := after[i]
		if 100*(is.Dropped-was.Dropped) > is.Packets-was.Packets {
			return period
		}
		most = max(most, is.Busy-was.Busy)
	}
	return min(most, period)
}

// Backlog returns the longest time for which a loop has been reading without emptying its socket.
func (p *Port) Backlog() (longest time.Duration) {
	const maxReadGap = int64(time.Second) // a loop that waits for longer has emptied its socket with a full read
	now := p.cfg.Now()
	for _, l := range p.loops {
		if since := l.behindSince.Load(); since != 0 && now-l.readAt.Load() < maxReadGap {
			longest = max(longest, time.Duration(l.readAt.Load()-since))
		}
	}
	return longest
}

// recordBacklog records whether a read, which took a time in ns, has left packets in the socket. A device without
// batches shows that only by not waiting.
func (l *loop) recordBacklog(batched bool, took, now int64) {
	const immediate = int64(50 * time.Microsecond)
	if l.in.n == inboxSize || !batched && took < immediate {
		l.behindSince.CompareAndSwap(0, now)
		l.readAt.Store(now)
	} else if l.behindSince.Load() != 0 {
		l.behindSince.Store(0)
	}
}
