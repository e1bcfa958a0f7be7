package mix

import (
	"errors"
	"slices"
)

// Limits for the difference between an input's playout time and its target.
const (
	quietTolerance = 10 * millisecond  // while the input is quiet, when a correction is inaudible
	tolerance      = 30 * millisecond  // during speech
	liveTolerance  = 100 * millisecond // during speech, for a live buffer that is longer than necessary
)

const (
	// maxConcealment is how much of a gap is concealed. The rest is silence.
	maxConcealment = 100 * millisecond
	// concealmentUnit is the shortest Opus frame.
	concealmentUnit = 5 * millisecond / 2
	// lookahead is how far ahead of playout the levels of packets count, so that the start of a word is mixed.
	lookahead = 60 * millisecond
)

// playout is the state that turns an input's packets into frames.
type playout struct {
	started   bool
	cursor    int64     // the place on the input's timeline that follows pcm
	played    int64     // end of the last packet that left the jitter buffer
	playedSeq uint16    // its sequence number
	conceal   int64     // how much of a following gap may still be concealed
	pcm       []float32 // decoded samples that are not mixed yet
	frame     []float32 // the current frame, if the input is decoded
	rendered  bool      // frame is complete
	decoder   decoder   // nil while the input is not decoded
	pooled    bool      // decoder belongs to the mixer's pool
	updates   updateDetector
}

// prepareFrame corrects the playout time and measures the loudness of the frame that starts at now.
func (in *Input) prepareFrame(now int64) {
	in.rendered = false
	if !in.transit.known {
		return
	}
	in.adjustCursor(now)
	level := uint8(silentLevel)
	if in.wanted && !in.last.hasLevel {
		in.renderFrame(true)
		level = levelOf(in.frame)
	}
	for i := range in.buffer.packets {
		p := &in.buffer.packets[i]
		if p.start >= in.cursor+lookahead {
			break
		}
		if p.hasLevel {
			level = min(level, p.level)
		}
	}
	in.recordLevel(now, level)
}

// finishFrame advances the input by one frame, unless prepareFrame has done so.
func (in *Input) finishFrame() {
	if !in.rendered && in.started {
		in.renderFrame(in.selected)
	}
}

// adjustCursor follows the jitter and the drift of the sender's clock. Moving the cursor forward skips audio;
// moving it back opens a gap before the next packet.
func (in *Input) adjustCursor(now int64) {
	m := in.mixer
	target := now + m.ticks(int64(len(in.pcm)))
	if !in.last.scheduled {
		target -= in.transit.minimum() + in.transit.buffer()
	}
	target -= target % m.step
	behind := target - in.cursor
	switch {
	case !in.started:
		in.started, in.cursor = true, target
	case behind > liveTolerance, -behind > tolerance, in.level >= quietLevel && max(behind, -behind) > quietTolerance:
		in.cursor = target
		m.stats.Adjusted++
	}
}

// renderFrame fills in.frame and advances by one frame. Without decode, packets are discarded and the frame is silent.
func (in *Input) renderFrame(decode bool) {
	if !decode {
		in.releaseDecoder()
	}
	for len(in.pcm) < len(in.frame) {
		if len(in.buffer.packets) > 0 && in.buffer.packets[0].start < in.cursor+in.mixer.step {
			in.playPacket(&in.buffer.packets[0], decode)
			in.buffer.removeFirst()
		} else {
			in.fillGap()
		}
	}
	n := copy(in.frame, in.pcm)
	in.pcm, in.rendered = slices.Delete(in.pcm, 0, n), true
	if in.closed && len(in.buffer.packets) == 0 {
		in.conceal = 0
	}
}

// playPacket appends the part of p that follows the cursor.
func (in *Input) playPacket(p *packet, decode bool) {
	m := in.mixer
	in.played, in.playedSeq = p.end, p.seq
	if p.end <= in.cursor {
		return
	}
	pcm := m.scratch[:m.samples(p.end-p.start)]
	in.conceal = 0
	switch {
	case !decode, p.codec == Opus && len(p.payload) <= maxDTXPayload:
		clear(pcm)
	case in.acquireDecoder(p.codec) && in.check(decodePacket(in.decoder, p.payload, pcm)):
		m.stats.Decoded++
		in.conceal = maxConcealment
	default:
		clear(pcm)
	}
	if in.isUpdate(p, pcm) { // it was decoded for the decoder's state, on which the next word builds
		in.conceal = 0
		clear(pcm)
	}
	in.pcm, in.cursor = append(in.pcm, pcm[m.samples(max(in.cursor-p.start, 0)):]...), p.end
}

// isUpdate reports whether the first packet of the jitter buffer, which has been decoded into pcm, is a DTX update.
func (in *Input) isUpdate(p *packet, pcm []float32) bool {
	if p.codec != Opus || !hasAudio(p.payload) {
		return false
	}
	level := p.level
	if !p.hasLevel {
		level = levelOf(pcm)
	}
	next := slices.IndexFunc(in.buffer.packets[1:], func(q packet) bool { return hasAudio(q.payload) })
	continued := next >= 0 && in.buffer.packets[1+next].start < p.end+soundLookahead
	isTooLongToTell := p.end-p.start > maxUpdate
	return in.updates.observe(p.start, p.end, level, continued || isTooLongToTell)
}

// fillGap appends concealment or silence for the time before the next packet. A gap in the timestamps without a gap
// in the sequence numbers is DTX or a mute, and is silent.
func (in *Input) fillGap() {
	m := in.mixer
	gap, lost := int64(frameTicks), true
	var redundant []byte
	if len(in.buffer.packets) > 0 {
		next := &in.buffer.packets[0]
		gap, lost = min(gap, next.start-in.cursor), next.seq != in.playedSeq+1 || in.cursor < in.played
		if next.start-in.cursor == next.end-next.start && gap == next.end-next.start && in.cursor >= in.played {
			redundant = next.payload
		}
	}
	pcm := m.scratch[:m.samples((gap+concealmentUnit-1)/concealmentUnit*concealmentUnit)]
	n := m.samples(gap)
	if lost && in.conceal > 0 && in.decoder != nil && in.check(concealLoss(in.decoder, redundant, pcm)) {
		m.stats.Concealed++
		in.conceal -= gap
	} else {
		n = min(n, int64(len(in.frame)-len(in.pcm))) // a packet for the rest may still arrive
		in.conceal = 0
		clear(pcm)
	}
	in.pcm, in.cursor = append(in.pcm, pcm[:n]...), in.cursor+m.ticks(n)
}

// check counts an error of the decoder, and reports whether there was none.
func (in *Input) check(err error) bool {
	switch {
	case errors.Is(err, errPanic):
		in.mixer.stats.Failures++
		in.decoder = nil // its state is unknown, so it does not return to the pool
	case err != nil:
		in.mixer.stats.Invalid++
	}
	return err == nil
}

func (in *Input) acquireDecoder(c Codec) bool {
	if in.decoder != nil {
		return true
	}
	if in.pooled = c == Opus; !in.pooled {
		in.decoder = newWaveDecoder(c, in.mixer.cfg.Rate)
		return true
	}
	d, err := in.mixer.decoders.get()
	if in.check(err) {
		in.decoder = d
	}
	return err == nil
}

func (in *Input) releaseDecoder() {
	if in.decoder != nil && in.pooled {
		in.mixer.decoders.put(in.decoder)
	}
	in.decoder = nil
}
