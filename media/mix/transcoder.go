package mix

import (
	"slices"
	"time"

	"dragoman/media/internal/retime"
)

const (
	narrowStep  = clockRate / narrowRate
	narrowFrame = frameTicks / narrowStep

	// A call's own encoder runs for every caller, so it uses less CPU time and more bits than that of a mix.
	callBitrate    = 20000
	callComplexity = 0

	// Audio that has been quieter than gateLevel for gateDelay is not encoded.
	gateLevel = 60
	gateDelay = 500 * millisecond

	// A sender has restarted if its timestamps are ahead of the arrival times by maxSkew or behind them by maxStall, or
	// if its sequence numbers jump by maxSeqJump without its timestamps.
	maxSkew    = 1000 * millisecond
	maxStall   = 15000 * millisecond
	maxSeqJump = 100

	// maxCredit is how much audio a sender may deliver at once, except after a stall. In the long run it may
	// exceed real time by a quarter.
	maxCredit     = 2000 * millisecond
	minPacketCost = 5 * millisecond
)

// Transcoder turns a telephone's RTP into one Opus stream with audio levels, which every client can receive. G.711
// and G.722 of any packet time are encoded into frames of 20 ms; Opus passes unchanged. Sequence numbers and timestamps
// stay continuous when the sender changes its SSRC, codec or clock, and package retime corrects their errors. A packet is
// delayed only while its predecessor is missing. It is not safe for concurrent use.
type Transcoder struct {
	// Write receives each Opus packet. It must not retain the payload.
	Write func(Packet)
	// OnKey receives each DTMF key that is a tone in the audio. It may be nil.
	OnKey func(key byte)
	// OnWrongRate receives both clock rates, in Hz, when the timestamps are found to run at a wrong one. It may be nil.
	OnWrongRate func(expected, measured int)
	// Muted saves the work of encoding: packets carry silence, and still have the real level.
	Muted bool

	started  bool
	ssrc     uint32
	last     Packet // the newest packet, without its payload
	lastAt   time.Time
	start    int64  // of last, on the output's timeline
	end      int64  // of last
	seq      uint16 // of the newest output packet
	credit   int64
	creditAt time.Time

	timing  inputTiming
	held    []heldPacket // by sequence number
	tones   toneDetector
	scale   int // the sample rate of pcm and encoder, in units of 8 kHz
	meter   opusMeter
	decoder decoder // of G.711 or G.722
	encoder encoder // nil until there is audio to encode
	quiet   int64   // for how long the audio has been below gateLevel
	paused  bool    // the previous frame was not encoded
	pcm     []float32
	payload [maxPayload]byte
}

// Push handles a packet that arrived at now. It reports false if the packet is invalid, late or exceeds real time.
func (t *Transcoder) Push(p Packet, ssrc uint32, now time.Time) bool {
	duration := p.Codec.duration(p.Payload)
	if duration == 0 || len(p.Payload) > maxPayload || !t.spendCredit(max(duration, minPacketCost), now) {
		return false
	}
	t.tones.onKey = t.OnKey
	p.Timestamp = t.correctTimestamp(p, ssrc, now)
	return t.reorder(p, ssrc, now)
}

// inputTiming is the timestamp correction of the current SSRC and codec.
type inputTiming struct {
	corrector *retime.Corrector
	ssrc      uint32
	codec     Codec
	since     time.Time
}

func (t *Transcoder) correctTimestamp(p Packet, ssrc uint32, now time.Time) uint32 {
	in := &t.timing
	if in.corrector == nil || ssrc != in.ssrc || p.Codec != in.codec {
		rate := int(clockRate / p.Codec.ticksPerUnit())
		*in = inputTiming{ssrc: ssrc, codec: p.Codec, since: now, corrector: retime.New(rate, func(measured int) {
			if t.OnWrongRate != nil {
				t.OnWrongRate(rate, measured)
			}
		})}
	}
	return in.corrector.Correct(retime.Packet{Seq: p.Seq, Timestamp: p.Timestamp, Length: p.Codec.Length(p.Payload), Arrived: now.Sub(in.since)})
}

// startOf returns a packet's place on the output's timeline.
func (t *Transcoder) startOf(p Packet) int64 {
	return t.start + int64(int32(p.Timestamp-t.last.Timestamp))*p.Codec.ticksPerUnit()
}

func (t *Transcoder) transcode(p Packet, ssrc uint32, now time.Time) bool {
	elapsed := now.Sub(t.lastAt).Milliseconds() * millisecond
	steps := int16(p.Seq - t.last.Seq)
	start, duration := t.startOf(p), p.Codec.duration(p.Payload)
	if t.isRestart(p, ssrc, steps, start-t.start, elapsed) {
		start, steps = t.end, 1
		if t.started {
			start = max(t.end, t.start+elapsed)
		}
		t.started, t.ssrc, t.decoder, t.meter.decoder, t.pcm = true, ssrc, nil, nil, t.pcm[:0]
	}
	if steps > 0 {
		t.tones.skip(start-t.end, steps > 1)
	}
	switch {
	case p.Codec == Opus:
		t.forwardOpus(p, steps, start, duration)
	case steps <= 0 || start < t.end:
		return false
	default:
		t.encodeWave(p, steps-1, start)
	}
	if steps > 0 {
		p.Payload = nil
		t.last, t.lastAt, t.start, t.end = p, now, start, start+duration
	}
	return true
}

func (t *Transcoder) spendCredit(cost int64, now time.Time) bool {
	earned := min(now.Sub(t.creditAt), time.Minute).Microseconds() * millisecond / 1000 * 5 / 4
	most := int64(maxCredit)
	if t.started && (earned > maxSkew || t.credit > maxCredit) {
		most += maxStall
	}
	t.credit, t.creditAt = min(t.credit+earned, most), now
	if t.credit < cost {
		return false
	}
	t.credit -= cost
	return true
}

// isRestart reports whether a packet starts a new timeline. steps and advance are its distance from the newest packet.
func (t *Transcoder) isRestart(p Packet, ssrc uint32, steps int16, advance, elapsed int64) bool {
	switch {
	case !t.started || ssrc != t.ssrc || p.Codec != t.last.Codec || steps < -maxSeqJump:
		return true
	case steps > maxSeqJump && advance < int64(steps)*minPacketCost:
		return true
	case steps <= 0:
		return elapsed > maxSkew
	}
	return advance < t.end-t.start || advance > elapsed+maxSkew || advance < elapsed-maxStall
}

// forwardOpus keeps gaps and the order of packets, since the receivers have jitter buffers.
func (t *Transcoder) forwardOpus(p Packet, steps int16, start, duration int64) {
	p.Seq, p.Timestamp, p.Level, p.HasLevel = t.seq+uint16(steps), uint32(start), t.meter.measure(p.Payload, duration), true
	if steps > 0 {
		t.seq = p.Seq
		if p.Level == silentLevel {
			t.tones.skip(duration, false)
		} else {
			t.tones.write(t.meter.pcm, 1)
		}
	}
	t.Write(p)
}

// encodeWave appends a packet to the pending samples, and writes all complete frames.
func (t *Transcoder) encodeWave(p Packet, lost int16, start int64) {
	if t.decoder == nil {
		t.decoder = newWaveDecoder(p.Codec, p.Codec.SampleRate())
	}
	if scale := p.Codec.SampleRate() / narrowRate; scale != t.scale {
		t.scale, t.encoder = scale, nil
	}
	switch gap := start - t.end; {
	case gap == 0:
	case lost > 0 && gap <= maxConcealment:
		t.credit -= gap
		_ = t.decoder.conceal(nil, t.extend(int(gap/narrowStep)*t.scale)) // a waveDecoder cannot fail
	default: // silence suppression, or a long outage
		t.seq += uint16(lost)
		t.pcm = t.pcm[:0]
	}
	decoded, size := t.extend(len(p.Payload)*t.scale), narrowFrame*t.scale
	_ = t.decoder.decode(p.Payload, decoded)
	t.tones.write(decoded, t.scale)
	at := start + int64(len(p.Payload)-len(t.pcm)/t.scale)*narrowStep
	for ; len(t.pcm) >= size; at += frameTicks {
		level, payload := t.encodeFrame(t.pcm[:size])
		t.seq++
		t.Write(Packet{Seq: t.seq, Timestamp: uint32(at), Payload: payload, Level: level, HasLevel: true})
		t.pcm = slices.Delete(t.pcm, 0, size)
	}
}

// extend appends n samples to the pending ones and returns them.
func (t *Transcoder) extend(n int) []float32 {
	from := len(t.pcm)
	t.pcm = slices.Grow(t.pcm, n)[:from+n]
	return t.pcm[from:]
}

func (t *Transcoder) encodeFrame(pcm []float32) (level uint8, payload []byte) {
	level = levelOf(pcm)
	if t.quiet += frameTicks; level < gateLevel {
		t.quiet = 0
	}
	resumed := t.paused
	switch t.paused = t.Muted || t.quiet > gateDelay; {
	case t.quiet > gateDelay:
		return silentLevel, opusSilence
	case t.Muted:
		return level, opusSilence
	}
	var err error
	if t.encoder == nil {
		t.encoder, err = newOpusEncoder(narrowRate*t.scale, callBitrate, callComplexity)
	} else if resumed {
		t.encoder.reset() // the receivers' decoders have lost their state during the silence
	}
	n := 0
	if err == nil {
		n, err = encodeFrame(t.encoder, pcm, t.payload[:])
	}
	if err != nil {
		t.encoder = nil
		return level, opusSilence
	}
	return level, t.payload[:n]
}
