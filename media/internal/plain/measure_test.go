package plain

import (
	"net/netip"
	"testing"
	"time"

	"github.com/pion/rtcp"

	"dragoman/media/forward"
)

func TestCheckAudio(t *testing.T) {
	for _, lost := range []struct{ up, down bool }{{}, {up: true}, {down: true}} {
		c, _, _ := socketless(t, pcma)
		now, from := time.Unix(1000, 0), netip.MustParseAddrPort("192.0.2.7:4000")
		var up, down time.Duration
		for seq := range uint16(500) { // 10 s
			c.seq++
			if !lost.up || seq < 10 {
				c.receivePacket(packet(8, seq, 160*uint32(seq), 1, 0xd5), from, now)
			}
			if seq%200 == 0 {
				report := rtcp.SenderReport{SSRC: 1, PacketCount: uint32(seq)}
				if !lost.down { // a gateway has renumbered the stream
					report.Reports = []rtcp.ReceptionReport{{SSRC: c.ssrc, LastSequenceNumber: uint32(c.seq - 5000)}}
				}
				b, _ := report.Marshal()
				c.receivePacket(b, from, now)
				c.Measure()
			}
			if seq%20 == 0 {
				up, down = c.CheckAudio(true)
			}
		}
		if (up > 0) != lost.up || (down > 0) != lost.down {
			t.Errorf("lost: %+v; detected: %v up, %v down", lost, up, down)
		}
	}
}

func TestMeasure(t *testing.T) {
	c, _, _ := socketless(t, pcma)
	now, from := time.Unix(1000, 0), netip.MustParseAddrPort("192.0.2.7:4000")
	for seq := range uint16(100) {
		if seq%5 != 1 {
			c.receivePacket(packet(8, seq, 160*uint32(seq), 1, 0xd5), from, now)
		}
	}
	c.meter.down.Packets = 100
	sent := uint32(forward.NTPTime(now.Add(-125*time.Millisecond)) >> 16)
	for _, report := range []rtcp.Packet{
		&rtcp.ReceiverReport{Reports: []rtcp.ReceptionReport{{SSRC: c.ssrc, LastSequenceNumber: 10}}},
		&rtcp.SenderReport{Reports: []rtcp.ReceptionReport{
			{SSRC: c.ssrc + 1, LastSequenceNumber: 50, TotalLost: 40},
			{SSRC: c.ssrc, LastSequenceNumber: 110, TotalLost: 30, LastSenderReport: sent},
		}},
	} {
		b, _ := report.Marshal()
		b[0] |= 31 // more blocks than the packet has
		c.receivePacket(b, from, now)
	}
	if got := c.Measure(); got.Up.Loss() != 0.2 || got.Down.Loss() != 0.3 || got.RoundTrip != 125*time.Millisecond || got.Remote != from {
		t.Errorf("%+v", got)
	}
	if got := c.Measure(); got.Up.Packets+got.Down.Lost != 0 {
		t.Errorf("the second measurement repeats the first: %+v", got)
	}
}
