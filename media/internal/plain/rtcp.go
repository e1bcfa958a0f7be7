package plain

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/pion/rtcp"

	"dragoman/media/forward"
)

// reportInterval is the longest time between two reports. Gateways count their inactivity timers in units of 5 s.
const reportInterval = 5 * time.Second

// reports is the RTCP state of a call (RFC 3550, 6).
type reports struct {
	latch     latch // of the RTCP port
	reception reception
	next      time.Time // when a report is due
	frameAt   time.Time // the time of Conn.timestamp
	reported  uint64    // Stats.PacketsOut at the last report
}

// SendReport sends an RTCP report if one is due, also on hold (RFC 3264, 5.1).
func (c *Conn) SendReport(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.agreed == nil || now.Before(c.reports.next) {
		return
	}
	via, to := c.rtcp, c.destination(&c.reports.latch)
	if c.agreed.mux {
		via, to = c.rtp, c.destination(&c.latch)
	}
	if via == nil || !to.IsValid() || c.agreed.Hold && c.agreed.remote.Addr().IsUnspecified() {
		return
	}
	c.reports.next = now.Add(reportInterval - rand.N(reportInterval/2))
	b, err := rtcp.Marshal([]rtcp.Packet{c.buildReport(now), rtcp.NewCNAMESourceDescription(c.ssrc, fmt.Sprintf("%08x@%s", c.ssrc, c.options.Address))})
	if err == nil && c.sealer != nil {
		b, err = c.sealer.SealRTCP(b)
	}
	if err != nil || via.send(b, to) != nil {
		c.stats.Unsent++
	}
}

// buildReport returns a sender report, or a receiver report if no RTP was sent since the last one. The lock is held.
func (c *Conn) buildReport(now time.Time) rtcp.Packet {
	r := &c.reports
	blocks := r.reception.report(now)
	if r.reported == c.stats.PacketsOut {
		return &rtcp.ReceiverReport{SSRC: c.ssrc, Reports: blocks}
	}
	r.reported = c.stats.PacketsOut
	return &rtcp.SenderReport{
		SSRC: c.ssrc, Reports: blocks, PacketCount: uint32(c.stats.PacketsOut), OctetCount: uint32(c.stats.BytesOut),
		NTPTime: forward.NTPTime(now),
		RTPTime: c.timestamp + toUnits(now.Sub(r.frameAt), formats[c.agreed.Codec].Rate),
	}
}

// toUnits converts a duration to a clock with a rate in Hz.
func toUnits(d time.Duration, rate int) uint32 { return uint32(d.Microseconds() * int64(rate) / 1e6) }

// receiveReport handles RTCP, and reports whether it is the client's.
func (c *Conn) receiveReport(b []byte, from netip.AddrPort, now time.Time, onRTPPort bool) bool {
	err := c.admitReport(b, from, now, onRTPPort)
	if err != nil {
		c.handler.HandleRejected(err)
	}
	return err == nil
}

// admitReport reads only the first part of a compound packet, so that a vendor's extensions cannot invalidate it.
// RTCP never changes the destination of RTP.
func (c *Conn) admitReport(b []byte, from netip.AddrPort, now time.Time, onRTPPort bool) (err error) {
	const minSize, senderInfoEnd = 8, 28
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isClientHost(from.Addr()) {
		return ErrUnexpected
	}
	if c.decrypter != nil {
		if b, err = c.decrypter.OpenRTCP(b); err != nil {
			return err
		}
	}
	var h rtcp.Header
	if !isRTCP(b) || h.Unmarshal(b) != nil || len(b) < max(minSize, 4*int(h.Length)+4) {
		return forward.ErrMalformed
	}
	ssrc := binary.BigEndian.Uint32(b[4:])
	if !onRTPPort && !c.reports.latch.admit(from, ssrc, now) {
		return ErrUnexpected
	}
	c.stats.LastPacket = now
	c.readReportBlocks(h, b, now)
	if r := &c.reports.reception; h.Type == rtcp.TypeSenderReport && len(b) >= senderInfoEnd && ssrc == r.ssrc {
		r.senderTime, r.senderTimeAt = binary.BigEndian.Uint32(b[10:]), now
	}
	return nil
}

// isClientHost reports whether an address is permitted, and is in the client's SDP or the source of its RTP. The lock
// is held.
func (c *Conn) isClientHost(a netip.Addr) bool {
	return c.permits(a) && (a == c.latch.source.Addr() || a == c.latch.declared.Addr() || a == c.reports.latch.declared.Addr())
}

// reception holds the statistics of the client's current stream (RFC 3550, A.1, A.3 and A.8).
type reception struct {
	ssrc                     uint32
	first, highest           uint32 // extended sequence numbers
	received                 int64
	wasExpected, wasReceived int64 // at the last report

	jitter    int64  // in sixteenths of a timestamp unit
	timestamp uint32 // of the latest audio packet
	arrived   time.Time

	senderTime   uint32 // the middle of the NTP timestamp of the client's last sender report
	senderTimeAt time.Time
}

// add counts a packet, and returns by how much it advances the sequence number.
func (r *reception) add(h *forward.Header, kind payloadKind, now time.Time) (advance uint64) {
	const maxDropout, maxMisorder = 3000, 100
	switch step := int16(h.Seq - uint16(r.highest)); {
	case r.received == 0 || h.SSRC != r.ssrc || step > maxDropout || step < -maxMisorder:
		*r = reception{ssrc: h.SSRC, first: uint32(h.Seq), highest: uint32(h.Seq)}
		advance = 1
	case step > 0:
		r.highest += uint32(step)
		advance = uint64(step)
	}
	if r.received++; !kind.audio { // the packets of an event share one timestamp
		return advance
	}
	if !r.arrived.IsZero() {
		d := int64(int32(toUnits(now.Sub(r.arrived), formats[kind.codec].Rate) - (h.TS - r.timestamp)))
		r.jitter += max(d, -d) - (r.jitter+8)>>4
	}
	r.timestamp, r.arrived = h.TS, now
	return advance
}

// report returns a report block, or none if no packet has arrived since the last one.
func (r *reception) report(now time.Time) []rtcp.ReceptionReport {
	if r.received == r.wasReceived {
		return nil
	}
	expected := int64(r.highest-r.first) + 1
	block := rtcp.ReceptionReport{
		SSRC: r.ssrc, LastSequenceNumber: r.highest, Jitter: uint32(r.jitter >> 4), TotalLost: uint32(min(max(expected-r.received, 0), 1<<23-1)),
	}
	if due, got := expected-r.wasExpected, r.received-r.wasReceived; due > got {
		block.FractionLost = uint8((due - got) << 8 / due)
	}
	if !r.senderTimeAt.IsZero() {
		block.LastSenderReport, block.Delay = r.senderTime, toUnits(now.Sub(r.senderTimeAt), 1<<16)
	}
	r.wasExpected, r.wasReceived = expected, r.received
	return []rtcp.ReceptionReport{block}
}
