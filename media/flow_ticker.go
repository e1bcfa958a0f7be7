package media

import (
	"time"

	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/rtcp"

	"dragoman/media/forward"
)

// steadyTime is how long transport-wide feedback keeps a flow steady. Browsers send it at least every 250 ms.
const steadyTime = int64(300 * time.Millisecond)

// tick does the periodic work. Unless the flow is marked as due, most of it runs only on every tenth tick, or every two
// seconds for a steady flow.
func (f *flow) tick(now int64) {
	f.ticks++
	n := f.ticks
	if n%everyFifth == 0 && f.receives.Load() {
		f.sendTWCC(n%everySecond == 0)
	}
	if n%everyAudioCheck == 0 && f.checkAudio != nil {
		f.checkAudio()
	}
	isTurn := isSenderReportDue(n) || n%everyTenth == 0 && !f.isSteady(now)
	if !f.due.Take() && !isTurn {
		return
	}
	f.owner.checkTimeout(now)
	if f.connected.Load() {
		f.tickStreams(n, now)
		f.tickReports(n, now)
		f.events.flush()
	}
}

// isSteady reports whether the flow only sends, and its video is arriving. It then needs neither a check of its path
// nor a placeholder. That holds for nearly all connections of a large legacy meeting.
func (f *flow) isSteady(now int64) bool {
	return !f.receives.Load() && f.hasFeedback() && now-f.feedbackAt.Load() < steadyTime && !f.switches
}

func isSenderReportDue(n uint64) bool { return n%everyTwoSeconds == 0 || n == everyTenth }

// tickStreams sends the NACKs, probes, paced packets and placeholders of tick n.
func (f *flow) tickStreams(n uint64, now int64) {
	f.sendNACKs(now)
	f.sendProbe(now)
	for _, snd := range *f.outs.Load() {
		if snd.down.Tick(now); snd.down.TakeRetimed() {
			snd.report(now)
		}
	}
	if n%everyTenth != 0 {
		return
	}
	for _, snd := range *f.outs.Load() {
		snd.sendPlaceholder(now)
	}
	for _, in := range *f.ins.Load() {
		in.meterTick(now)
	}
	f.owner.tickTracks(now)
	f.estimateFromReports(now, n%everySecond == 0)
}

// tickReports evaluates the packet loss and sends reports, if tick n is their turn.
func (f *flow) tickReports(n uint64, now int64) {
	if f.reportSoon.Swap(false) || n%everySecond == 0 {
		f.receiverReport(now)
		f.reportAudiences()
	}
	if n%everyMeasurement == 0 && !f.client {
		f.updateRelayLoss()
	}
	if isSenderReportDue(n) {
		f.senderReports(now)
		f.reportBudget()
	}
}

// sendNACKs sends NACKs for missing packets, and pending key frame requests.
func (f *flow) sendNACKs(now int64) {
	saturated := f.overload != nil && f.overload.saturated.Load()
	for _, in := range *f.ins.Load() {
		for _, s := range *in.layers.Load() {
			if saturated {
				s.AbandonMissing(now)
			}
			f.nacks = s.Tick(now, f.nacks[:0])
			if len(f.nacks) > 0 {
				f.writeRTCP(&rtcp.TransportLayerNack{
					SenderSSRC: f.ssrc, MediaSSRC: s.SSRC, Nacks: rtcp.NackPairsFromSequenceNumbers(f.nacks),
				})
			}
		}
	}
}

// sendTWCC sends transport-wide feedback. If only audio has arrived, it waits for soundDue: feedback every 100 ms
// would be a sixth of all packets in a room with two speakers.
func (f *flow) sendTWCC(soundDue bool) {
	a := &f.arrivals
	a.Lock()
	list := a.list
	if len(list) == 0 || !a.video && !soundDue {
		a.Unlock()
		return
	}
	a.list, a.video = f.recorded[:0], false
	a.Unlock()
	f.recorded = list
	if f.relay == nil {
		f.reportArrivals(f.ssrc, list)
		return
	}
	f.reportRelayArrivals(list)
}

// reportArrivals sends transport-wide feedback. A flow always passes the same ssrc.
func (f *flow) reportArrivals(ssrc uint32, list []arrival) {
	if f.recorder == nil {
		f.recorder = twcc.NewRecorder(ssrc)
	}
	for _, p := range list {
		f.recorder.Record(p.ssrc, p.seq, p.at/int64(time.Microsecond))
	}
	for _, packet := range f.recorder.BuildFeedbackPacket() {
		f.writeRTCP(packet)
	}
}

// senderReports sends a sender report for each outgoing stream.
func (f *flow) senderReports(now int64) {
	for _, snd := range *f.outs.Load() {
		snd.report(now)
	}
}

// report sends a sender report, unless nothing has been sent.
func (snd *sender) report(now int64) {
	if ts, packets, octets, ok := snd.down.Report(now); ok {
		snd.writeReport(now, ts, packets, octets)
	}
}

func (snd *sender) writeReport(now int64, ts, packets, octets uint32) {
	ssrc, ntp := snd.down.SSRC(), forward.NTPTime(snd.flow.begin.Add(time.Duration(now)))
	snd.flow.writeRTCP(
		&rtcp.SenderReport{SSRC: ssrc, NTPTime: ntp, RTPTime: ts, PacketCount: packets, OctetCount: octets},
		&rtcp.SourceDescription{Chunks: []rtcp.SourceDescriptionChunk{{
			Source: ssrc, Items: []rtcp.SourceDescriptionItem{{Type: rtcp.SDESCNAME, Text: snd.stream}},
		}}},
	)
}
