package media

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/pion/rtcp"

	"dragoman/media/estimate"
	"dragoman/media/forward"
)

// maxArrivals limits the packets awaiting transport-wide feedback: 100 ms at about 500 Mbit/s. The sender treats
// further packets as lost.
const maxArrivals = 8192

// maxRelayArrivals replaces maxArrivals for a relay's shard. Sequence numbers further apart cannot be ordered.
const maxRelayArrivals = 1<<15 - 1

// recordArrival records a packet for transport-wide feedback.
func (f *flow) recordArrival(p arrival, sound bool) {
	a := &f.arrivals
	a.Lock()
	defer a.Unlock()
	if len(a.list) < maxArrivals || f.relay != nil && len(a.list) < maxRelayArrivals {
		a.list = append(a.list, p)
	}
	a.video = a.video || !sound
}

// handleForSSRC handles the part of an RTCP packet that concerns one SSRC. via is the forward.Arrival.Out for
// retransmissions.
func (f *flow) handleForSSRC(ssrc uint32, packet rtcp.Packet, via any) {
	now := f.now()
	switch r := packet.(type) {
	case *rtcp.SenderReport:
		if r.SSRC == ssrc {
			f.handleSenderReport(r, now)
		}
		f.handleReports(ssrc, r.Reports)
	case *rtcp.ReceiverReport:
		f.handleReports(ssrc, r.Reports)
	case *rtcp.ReceiverEstimatedMaximumBitrate:
		if len(r.SSRCs) > 0 && r.SSRCs[0] == ssrc { // called once per SSRC; count the REMB only once
			f.updateCapacity(func(c *capacity) { c.connection.REMB(time.Duration(now), int(min(r.Bitrate, 1e9))) })
		}
	case *rtcp.ApplicationDefined:
		if f.relay != nil {
			f.relay.handleAppPacket(r)
		}
	default:
		if out := f.out(ssrc); out != nil {
			out.handleFeedback(packet, now, via)
		}
	}
}

// earlyReport is a sender report that arrived before the first packet of its SSRC.
type earlyReport struct {
	ssrc, ts uint32
	ntp      uint64
	at       int64 // 0: none
}

// handleSenderReport passes a sender report to its layer, or stores it until the layer exists.
func (f *flow) handleSenderReport(r *rtcp.SenderReport, now int64) {
	if in, s := f.stream(r.SSRC); s != nil {
		f.audio.noteSenderReport(in, r)
		s.SenderReport(r.NTPTime, r.RTPTime, now)
		if !f.client {
			f.relayLoss.addReport(s, r.PacketCount)
		}
	} else if all := f.routes.Load(); all != nil && all.ssrcs[r.SSRC] != nil {
		all.ssrcs[r.SSRC].early = earlyReport{ssrc: r.SSRC, ts: r.RTPTime, ntp: r.NTPTime, at: now}
		f.audio.noteSenderReport(all.ssrcs[r.SSRC].in, r)
	}
}

// handleFeedback handles a subscriber's PLI, FIR or NACK.
func (snd *sender) handleFeedback(packet rtcp.Packet, now int64, via any) {
	switch r := packet.(type) {
	case *rtcp.PictureLossIndication:
		snd.down.WantKey(now)
	case *rtcp.FullIntraRequest:
		asked := len(r.FIR) == 0
		for _, e := range r.FIR {
			asked = asked || e.SSRC == snd.down.SSRC()
		}
		if asked {
			snd.down.WantKey(now)
		}
	case *rtcp.TransportLayerNack:
		snd.down.Repeat(expandNACK(r.Nacks), now, via)
	}
}

// expandNACK returns the sequence numbers in a NACK, at most 256.
func expandNACK(pairs []rtcp.NackPair) []uint16 {
	const most = 256
	var all []uint16
	for _, pair := range pairs {
		all = append(all, pair.PacketID)
		for bit := range 16 {
			if pair.LostPackets&(1<<bit) != 0 {
				all = append(all, pair.PacketID+uint16(bit)+1)
			}
		}
		if len(all) >= most {
			return all[:most]
		}
	}
	return all
}

// handleReports handles the reception reports for an outgoing stream.
func (f *flow) handleReports(ssrc uint32, reports []rtcp.ReceptionReport) {
	for _, r := range reports {
		if rtt, ok := forward.RoundTrip(r.LastSenderReport, r.Delay, f.begin.Add(time.Duration(f.now()))); ok {
			f.roundTrip.Store(int64(rtt))
		}
		out := f.out(ssrc)
		if r.SSRC != ssrc || out == nil {
			continue
		}
		out.down.NoteReport(r.LastSequenceNumber, r.TotalLost)
		f.audio.noteReceptionReport(out, r.LastSequenceNumber, time.Duration(f.roundTrip.Load()))
		switch {
		case r.FractionLost == 0:
		case out.kind == video:
			f.updateCapacity(func(c *capacity) { c.worst = max(c.worst, r.FractionLost) })
		default:
			out.down.NoteLoss(f.now())
		}
	}
}

func (f *flow) stream(ssrc uint32) (*receiver, *stream) {
	for _, in := range *f.ins.Load() {
		for _, s := range *in.layers.Load() {
			if s.SSRC == ssrc {
				return in, s
			}
		}
	}
	return nil, nil
}

func (f *flow) out(ssrc uint32) *sender {
	for _, snd := range *f.outs.Load() {
		if snd.down.SSRC() == ssrc {
			return snd
		}
	}
	return nil
}

// readRTCP handles a compound packet. via is the forward.Arrival.Out for retransmissions.
func (f *flow) readRTCP(b []byte, via any) {
	const header = 4
	for len(b) >= header {
		n := header + header*int(binary.BigEndian.Uint16(b[2:]))
		if n > len(b) {
			break
		}
		if one := b[:n]; estimate.IsFeedback(one) {
			f.handleTWCC(one)
		} else {
			f.handleRTCP(one, via)
		}
		b = b[n:]
	}
	if len(b) > 0 {
		f.malformed.Add(1)
	}
}

// handleRTCP handles one packet of a compound packet.
func (f *flow) handleRTCP(b []byte, via any) {
	packets, err := rtcp.Unmarshal(b)
	if err != nil {
		f.malformed.Add(1)
		return
	}
	f.audio.noteRTCP()
	for _, packet := range packets {
		ssrcs := packet.DestinationSSRC()
		for i, ssrc := range ssrcs {
			if slices.Contains(ssrcs[:i], ssrc) {
				continue
			}
			f.handleForSSRC(ssrc, packet, via)
		}
	}
}
