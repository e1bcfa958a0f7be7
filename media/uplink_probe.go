package media

import (
	"time"

	"dragoman/media/estimate"
)

// A LiveKit server sends feedback only when a batch is complete. Small packets complete the last batch of a probe.
const (
	flushPerTick = 3
	flushTicks   = estimate.Batch/flushPerTick + 1
)

// uplinkProbe is the running bandwidth probe of an Uplink.
type uplinkProbe struct {
	stream  *uplinkStream // carries the padding; nil: no probe is running
	turn    int           // the tracks take turns
	owed    int           // bytes of padding
	flushed int           // ticks since the end of the padding
	packets uint32        // the connection's numbered packets at that end
}

// startProbe tests the link for bps, in bit/s, if a probe is due. The lock is held.
func (u *Uplink) startProbe(bps int, now int64) {
	for i := range u.tracks {
		turn := (u.probe.turn + i) % len(u.tracks)
		s := u.tracks[turn].lowest
		if s == nil || s.NumberID == 0 {
			continue
		}
		started := s.Conn.connection.Probe(time.Duration(now), bps)
		if started {
			u.probe = uplinkProbe{stream: s, turn: turn + 1}
		}
		return
	}
}

// sendProbe sends the padding of one tick. The lock is held.
func (u *Uplink) sendProbe(now int64) {
	p, s := &u.probe, u.probe.stream
	switch {
	case s == nil:
	case u.estimator.Probing(time.Duration(now)):
		p.owed += u.estimator.Padding(time.Duration(now))
		p.owed -= s.outlet.down.Pad(now, p.owed)
		p.packets = s.Conn.numbered.Load()
	case p.flushed < flushTicks && s.Conn.connection.Batched:
		sent := int(s.Conn.numbered.Load() - p.packets)
		s.outlet.down.PadPackets(now, p.flushed*flushPerTick-sent)
		p.flushed++
	default:
		p.stream = nil
	}
}
