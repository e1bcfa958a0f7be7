package estimate

import "time"

// Result is the fate of one packet, as transport-wide feedback would report it.
type Result struct {
	Left    time.Duration // on the caller's clock
	Arrived time.Duration // on any clock
	Size    int           // bytes
	Lost    bool
}

// AddResults replaces TWCC for a caller that is the receiver of the packets.
func (c *Connection) AddResults(now time.Duration, results []Result) {
	if len(results) == 0 {
		return
	}
	b := c.line
	c.numbered, c.reported = true, now
	b.numbered, b.reported = true, now
	for _, r := range results {
		c.addResult(now, r.Left, r.Arrived, r.Size, !r.Lost)
	}
	if c.delays.busy {
		b.queued = c
	}
	b.applyProbe(now)
	b.applyLosses(now)
}
