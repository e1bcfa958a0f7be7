package plain

import (
	"encoding/binary"
	"time"

	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/oneway"
)

// meter holds a call's traffic since the last Measure.
type meter struct {
	up, down  bridge.PacketCounts // without Lost
	arrived   uint64
	reported  forward.ReportedLoss
	roundTrip time.Duration

	earlier  uint64 // up.Packets of all earlier periods
	uplink   oneway.Uplink
	downlink oneway.Downlink
	delivery oneway.Stream
}

func (m *meter) received() uint64 { return m.earlier + m.up.Packets }

// CheckAudio returns for how long the audio of each direction has been lost, as far as the client's RTCP shows. It is
// called every oneway.Interval. wanted is false while the caller is muted.
func (c *Conn) CheckAudio(wanted bool) (up, down time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := &c.meter
	wanted = wanted && c.agreed != nil && c.agreed.Receives
	return m.uplink.Check(m.received(), wanted), m.downlink.Check(m.delivery.Sample(c.seq))
}

// Measure returns the packet counts since the previous call, the round-trip time and the source of the client's RTP. Loss
// towards the client and the round-trip time are known only if the client sends RTCP.
func (c *Conn) Measure() bridge.Traffic {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := &c.meter
	t := bridge.Traffic{Up: m.up, Down: m.down, RoundTrip: m.roundTrip, Remote: c.latch.source}
	t.Up.Lost, t.Down.Lost = m.up.Packets-min(m.arrived, m.up.Packets), m.reported.Take(m.down.Packets)
	m.earlier = m.received()
	m.up, m.down, m.arrived = bridge.PacketCounts{}, bridge.PacketCounts{}, 0
	return t
}

// readReportBlocks reads the packet count and the block for the outgoing stream from a report. The lock is held.
func (c *Conn) readReportBlocks(h rtcp.Header, b []byte, now time.Time) {
	const blockSize, receiverHeader, senderHeader = 24, 8, 28
	at := receiverHeader
	if h.Type == rtcp.TypeSenderReport {
		at = senderHeader
	} else if h.Type != rtcp.TypeReceiverReport {
		return
	}
	if at == senderHeader && len(b) >= senderHeader {
		c.meter.uplink.NoteReport(binary.BigEndian.Uint32(b[4:]), binary.BigEndian.Uint32(b[20:]), c.meter.received())
	}
	if h.Count == 0 { // a block for an unknown SSRC shows only that a gateway rewrites the stream
		c.meter.downlink.NoteRTCP()
	}
	for end := min(len(b), at+int(h.Count)*blockSize); at < end; at += blockSize {
		var r rtcp.ReceptionReport
		if r.Unmarshal(b[at:]) != nil || r.SSRC != c.ssrc {
			continue
		}
		c.meter.reported.Add(r.LastSequenceNumber, r.TotalLost, 0)
		c.meter.downlink.NoteReport(&c.meter.delivery, r.LastSequenceNumber, false)
		if rtt, ok := forward.RoundTrip(r.LastSenderReport, r.Delay, now); ok {
			c.meter.roundTrip = rtt
		}
	}
}
