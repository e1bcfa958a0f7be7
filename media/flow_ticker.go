package media

import (
	"time"

	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/rtcp"

	"dragoman/media/forward"
)

// tick does the periodic work. Unless the flow is marked as due, most of it runs only on
// every tenth tick.
func (f *flow) tick(now int64) {
	f.ticks++
	n := f.ticks
	if n%everyFifth == 0 {
		f.sendTWCC(n%everySecond == 0)
	}
	if !f.due.Take() && n%everyTenth != 0 {
		return
	}
	f.owner.checkTimeout(now)
	if f.checkAudio != nil && n%everyAudioCheck == 0 {
		f.checkAudio()
	}
	if !f.connected.Load() {
		return
	}
	f.sendNACKs(now)
	f.sendProbe(now)
	for _, snd := range *f.outs.Load() {
		if snd.down.Tick(now); snd.down.TakeRetimed() {
			snd.report(now)
		}
	}
	if n%everyTenth == 0 {
		for _, snd := range *f.outs.Load() {
			snd.sendPlaceholder(now)
		}
		for _, in := range *f.ins.Load() {
			in.meterTick(now)
		}
		f.owner.tickTracks(now)
		f.estimateFromReports(now, n%everySecond == 0)
		f.events.flush()
	}
	if f.reportSoon.Swap(false) || n%everySecond == 0 {
		f.receiverReport(now)
		f.reportAudiences()
	}
	f.tickReports(n, now)
}

// tickReports evaluates the packet loss and sends sender reports, if tick n is their turn.
func (f *flow) tickReports(n uint64, now int64) {
	if n%everyMeasurement == 0 && !f.client {
		f.updateRelayLoss()
	}
	if n%everyTwoSeconds == 0 || n == everyTenth {
		f.senderReports(now)
	}
}

// sendNACKs sends NACKs for missing packets, and pending key frame requests.
func (f *flow) sendNACKs(now int64) {
	for _, in := range *f.ins.Load() {
		for _, s := range *in.layers.Load() {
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
	if f.recorded = list; f.recorder == nil {
		f.recorder = twcc.NewRecorder(f.ssrc)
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
