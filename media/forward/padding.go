package forward

import "slices"

const (
	// padSize is the padding in a padding-only packet, in bytes.
	padSize = 240
	// maxPadRuns is the number of runs that can be retransmitted: those of two probes.
	maxPadRuns = 16
)

// padRun is consecutive padding on the media SSRC. It has all fields of the packets, so that a retransmission is
// bit-identical.
type padRun struct {
	from, to uint64 // outgoing sequence numbers
	ts, time uint32
	pt       uint8
}

// Pad sends at least the given bytes of padding as a bandwidth probe, even while video is paused, and returns the
// bytes sent. It requires transport-wide numbers. Without RTX, it sends nothing in the middle of a frame.
func (d *Down) Pad(now int64, bytes int) (sent int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.live || !d.numbered || bytes <= 0 {
		return 0
	}
	format := slices.IndexFunc(d.formats[:], func(pt uint8) bool { return pt != NoFormat })
	if d.current != nil {
		format = d.formatFor(d.current)
	}
	packets := (bytes + padSize - 1) / padSize
	switch {
	case format < 0 || d.formats[format] == NoFormat:
		return 0
	case d.repair != 0 && d.repairs[format] != NoFormat:
		d.padRTX(now, packets, d.repairs[format], padSize)
	case d.current != nil && d.open:
		return 0
	default:
		d.padMedia(now, packets, d.formats[format])
	}
	d.out = Packet{SSRC: d.ssrc}
	d.slides.yieldToProbe(now)
	return packets * padSize
}

// PadPackets sends a number of the smallest possible packets. It requires RTX.
func (d *Down) PadPackets(now int64, packets int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	format := slices.IndexFunc(d.repairs[:], func(pt uint8) bool { return pt != NoFormat })
	if d.live && d.repair != 0 && format >= 0 {
		d.padRTX(now, packets, d.repairs[format], 1)
		d.out = Packet{SSRC: d.ssrc}
	}
}

// padRTX sends padding on the RTX stream.
func (d *Down) padRTX(now int64, packets int, pt, size uint8) {
	for range packets {
		d.out = Packet{PT: pt, SSRC: d.repair, Seq: d.repairSeq, TS: d.lastTS, Time: SendTime(now), At: now, Padding: size}
		d.repairSeq++
		if d.writer.Write(&d.out) != nil {
			return
		}
		d.counts.Padding++
	}
}

// padMedia inserts padding between two frames.
func (d *Down) padMedia(now int64, packets int, pt uint8) {
	if rest := d.still.packets; len(rest) > 0 { // a still takes too long to wait for, so its numbers are left free
		d.skipTo(uint64(int64(rest[len(rest)-1].seq) + d.still.segment.delta))
	}
	run := padRun{from: d.lastOut + 1, to: d.lastOut + uint64(packets), ts: d.lastTS, time: SendTime(now), pt: pt}
	if d.current != nil {
		d.splitSegment()
		d.now.delta = int64(run.to) - int64(d.lastIn)
	}
	if d.blank.out == d.lastOut {
		d.blank.out = run.to // the placeholder is still the last frame
	}
	d.lastOut = run.to
	if len(d.pads) == maxPadRuns {
		d.pads = slices.Delete(d.pads, 0, 1)
	}
	d.pads = append(d.pads, run)
	for out := run.from; out <= run.to; out++ {
		d.writePadding(run, out, now)
	}
}

func (d *Down) writePadding(run padRun, out uint64, now int64) {
	d.out = Packet{PT: run.pt, SSRC: d.ssrc, Seq: uint16(out), TS: run.ts, Time: run.time, At: now, Padding: padSize, Out: d.out.Out}
	if d.writer.Write(&d.out) == nil {
		d.counts.Padding++
	}
}

// resendPadding retransmits a packet if it was padding. The client cannot tell the gap from a lost frame.
func (d *Down) resendPadding(out uint64, now int64) bool {
	i := slices.IndexFunc(d.pads, func(r padRun) bool { return out >= r.from && out <= r.to })
	if i < 0 || d.current == nil {
		return false
	}
	d.writePadding(d.pads[i], out, now)
	d.credit--
	return true
}
