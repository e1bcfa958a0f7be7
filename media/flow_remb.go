package media

import (
	"cmp"
	"time"

	"github.com/pion/rtcp"
)

// requestReport sends a receiver report at the next tick, because the REMB has changed.
func (f *flow) requestReport() {
	f.reportSoon.Store(true)
	f.due.Mark()
}

// receiverReport sends a receiver report and, if negotiated, a REMB.
func (f *flow) receiverReport(now int64) {
	const most = 31 // reports in a packet (RFC 3550, 6.4.2)
	var reports []rtcp.ReceptionReport
	var ssrcs []uint32
	allowed, remb := 0, false
	for _, in := range *f.ins.Load() {
		r := in.route.Load()
		if r == nil {
			continue
		}
		allowed += in.allowedBitrate(now)
		remb = remb || r.remb
		for _, s := range *in.layers.Load() {
			if report, ok := s.Report(now); ok && len(reports) < most {
				reports = append(reports, rtcp.ReceptionReport{
					SSRC: report.SSRC, FractionLost: report.Fraction, TotalLost: report.Lost,
					LastSequenceNumber: report.Highest, Jitter: report.Jitter,
					LastSenderReport: report.LastReport, Delay: report.Delay,
				})
			}
			ssrcs = append(ssrcs, s.SSRC)
		}
	}
	if len(ssrcs) == 0 {
		return
	}
	packets := []rtcp.Packet{&rtcp.ReceiverReport{SSRC: f.ssrc, Reports: reports}}
	if remb {
		packets = append(packets, &rtcp.ReceiverEstimatedMaximumBitrate{
			SenderSSRC: f.ssrc, Bitrate: float32(max(allowed, unwantedBitrate)), SSRCs: ssrcs,
		})
	}
	f.writeRTCP(packets...)
}

const (
	// unwantedBitrate is the REMB for a client whose tracks are unused, in bit/s.
	unwantedBitrate = 50_000
	audioBitrate    = 64_000
	// gateDelay is how long a new video may wait for its gate to open without being limited. Chromium selects the
	// frame size at the start, and needs up to 20 s to raise it.
	gateDelay = int64(3 * time.Second)
)

// allowedBitrate is this track's share of REMB, in bit/s: zero if it is not attached or its gate is closed, and
// without simulcast no more than its viewers can take.
func (in *receiver) allowedBitrate(now int64) int {
	most, t := int(in.flow.maxBitrate.Load()), in.source.Track()
	if o := in.flow.overload; o != nil {
		most = o.limitPublisher(t, most)
	}
	in.gateDue = cmp.Or(in.gateDue, now+gateDelay)
	switch {
	case in.source.IsSpare():
		return int(in.spareBitrate.Load())
	case in.source.Wanted():
		in.gateDue = now
	case t == nil || in.kind == audio:
		return 0
	case now < in.gateDue:
		return most
	default:
		limitSpare(t, 0)
		return 0
	}
	switch {
	case in.kind == audio:
		return audioBitrate
	case t == nil || !in.route.Load().acceptsREMB():
		return most
	}
	return in.limitVideo(t, most, now)
}

func (r *route) acceptsREMB() bool { return r != nil && r.remb }
