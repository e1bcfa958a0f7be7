package plain

import (
	"time"

	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/forward"
)

// meter holds a call's traffic since the last Measure.
type meter struct {
	up, down  bridge.PacketCounts // without Lost
	arrived   uint64
	reported  forward.ReportedLoss
	roundTrip time.Duration
}

// Measure returns the packet counts since the previous call, the round-trip time and the source of the client's RTP. Loss
// towards the client and the round-trip time are known only if the client sends RTCP.
func (c *Conn) Measure() bridge.Traffic {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := &c.meter
	t := bridge.Traffic{Up: m.up, Down: m.down, RoundTrip: m.roundTrip, Remote: c.latch.source}
	t.Up.Lost, t.Down.Lost = m.up.Packets-min(m.arrived, m.up.Packets), m.reported.Take(m.down.Packets)
	m.up, m.down, m.arrived = bridge.PacketCounts{}, bridge.PacketCounts{}, 0
	return t
}

// readReportBlocks reads the block for the outgoing stream from a sender or receiver report. The lock is held.
func (c *Conn) readReportBlocks(h rtcp.Header, b []byte, now time.Time) {
	const blockSize, receiverHeader, senderHeader = 24, 8, 28
	at := receiverHeader
	if h.Type == rtcp.TypeSenderReport {
		at = senderHeader
	} else if h.Type != rtcp.TypeReceiverReport {
		return
	}
	for end := min(len(b), at+int(h.Count)*blockSize); at < end; at += blockSize {
		var r rtcp.ReceptionReport
		if r.Unmarshal(b[at:]) != nil || r.SSRC != c.ssrc {
			continue
		}
		c.meter.reported.Add(r.LastSequenceNumber, r.TotalLost, 0)
		if rtt, ok := forward.RoundTrip(r.LastSenderReport, r.Delay, now); ok {
			c.meter.roundTrip = rtt
		}
	}
}
