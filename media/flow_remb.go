package media

import "github.com/pion/rtcp"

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
		allowed += in.allowedBitrate()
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
)

// allowedBitrate is this track's share of REMB, in bit/s: zero if it is not attached or its
// gate is closed, and without simulcast no more than its viewers can take.
func (in *receiver) allowedBitrate() int {
	switch {
	case !in.source.Wanted():
		return 0
	case in.kind == audio:
		return audioBitrate
	}
	most := int(in.flow.maxBitrate.Load())
	if t := in.source.Track(); t != nil && in.route.Load().acceptsREMB() {
		if limit, _ := t.Limits(false); limit > 0 {
			most = min(most, limit)
		}
	}
	return most
}

func (r *route) acceptsREMB() bool { return r != nil && r.remb }
