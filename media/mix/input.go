package mix

import (
	"math"
	"sync/atomic"
	"time"
)

// restartAfter is how long all packets of an input must be late before its timeline is measured again. The sender
// has then restarted its timestamps, or the network delay has grown for good.
const restartAfter = 200 * millisecond

// Packet is an RTP packet for an Input.
type Packet struct {
	Codec     Codec // see CodecOf
	Seq       uint16
	Timestamp uint32
	Payload   []byte
	Level     uint8 // in -dBov (RFC 6464)
	HasLevel  bool  // an input without levels is always decoded, to measure its level
	// Due is the Frame.Time at which the audio shall start, for a caller that orders and schedules the packets itself. It
	// replaces the adaptive jitter buffer, and must be set for all packets of an input or for none. A packet replaces
	// those that were written before it and are not due earlier.
	Due time.Time
}

// Input is one RTP stream into a mixer.
type Input struct {
	mixer             *Mixer
	ring              ring
	overflow, invalid atomic.Uint64 // counted by Write

	// The mixer's lock guards the fields below.
	closed, removed bool
	wanted          bool // a listener may hear it

	buffer    jitterBuffer
	transit   transitRange
	last      header // of the latest valid packet
	lastStart int64  // its place on the input's timeline
	lateSince int64  // arrival of the first of consecutive late packets
	late      bool   // the latest packet was late

	playout
	voice
}

// AddInput adds an input. Only listeners that may hear it cause it to be decoded.
func (m *Mixer) AddInput() *Input {
	in := &Input{mixer: m}
	in.frame = make([]float32, m.size)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inputs, m.stale = append(m.inputs, in), true
	return in
}

// Write copies a packet. Packets may be reordered, duplicated or missing. Write does not allocate, lock or block.
// Calls for one input must not be concurrent.
func (in *Input) Write(p Packet) {
	if len(p.Payload) == 0 { // padding
		return
	}
	if len(p.Payload) > maxPayload {
		in.invalid.Add(1)
		return
	}
	h := header{
		arrived: in.mixer.ticksAt(time.Now()), timestamp: p.Timestamp, seq: p.Seq, codec: p.Codec,
		level: p.Level & silentLevel, hasLevel: p.HasLevel,
	}
	if !p.Due.IsZero() {
		h.arrived, h.scheduled = in.mixer.ticksAt(p.Due), true
	}
	if !in.ring.push(h, p.Payload) {
		in.overflow.Add(1)
	}
}

// Close removes the input once its buffered audio has been mixed; Listener.SetAudible takes effect immediately.
// Write must not be called afterwards. Close is idempotent.
func (in *Input) Close() {
	in.mixer.mu.Lock()
	defer in.mixer.mu.Unlock()
	in.closed = true
}

// drainRing moves the packets from the ring to the jitter buffer.
func (in *Input) drainRing() {
	in.mixer.stats.Overflow += in.overflow.Swap(0)
	in.mixer.stats.Invalid += in.invalid.Swap(0)
	for i := 0; i < ringPackets && !in.ring.empty(); i++ {
		h, payload := in.ring.pop(in.buffer.takeSpare())
		if !in.queuePacket(h, payload) {
			in.buffer.spare = append(in.buffer.spare, payload)
		}
	}
}

// queuePacket reports whether the packet was added to the jitter buffer.
func (in *Input) queuePacket(h header, payload []byte) bool {
	stats := &in.mixer.stats
	duration := h.codec.duration(payload)
	if duration == 0 {
		stats.Invalid++
		return false
	}
	start := in.lastStart + int64(int32(h.timestamp-in.last.timestamp))*h.codec.ticksPerUnit()
	if h.scheduled {
		start = in.schedule(h, start)
	}
	p := packet{header: h, start: start, end: start + duration, payload: payload}
	if in.needsRestart(&p) {
		in.restart()
	}
	in.last, in.lastStart = h, start
	in.transit.observe(p.arrived, p.arrived-p.start)
	if in.isLate(&p) {
		if !in.late {
			in.late, in.lateSince = true, h.arrived
		}
		stats.Late++
		return false
	}
	in.late = false
	if h.scheduled { // two schedules that overlap would be played in alternation
		in.buffer.removeFrom(start)
	}
	if len(in.buffer.packets) == maxQueued {
		stats.Overflow++
		return false
	}
	return in.buffer.insert(p)
}

// schedule returns the start of a packet with a due time. The timeline of such an input is the mixer's clock. The audio
// stays contiguous until it has drifted too far.
func (in *Input) schedule(h header, contiguous int64) int64 {
	limit := int64(frameTicks)
	if !in.selected || h.hasLevel && h.level >= quietLevel {
		limit = quietTolerance
	}
	if drift := h.arrived - contiguous; in.transit.known && max(drift, -drift) <= limit {
		return contiguous
	}
	in.mixer.stats.Adjusted++
	return h.arrived - h.arrived%in.mixer.step
}

func (in *Input) isLate(p *packet) bool { return in.started && p.end <= max(in.cursor, in.played) }

// needsRestart reports whether p does not continue the input's timeline.
func (in *Input) needsRestart(p *packet) bool {
	if !in.transit.known || p.codec != in.last.codec {
		return true
	}
	// Duplicates and retransmissions have older sequence numbers, and say nothing about the timeline.
	return in.late && p.seq == in.last.seq+1 && in.isLate(p) && p.arrived-in.lateSince >= restartAfter
}

func (in *Input) restart() {
	for len(in.buffer.packets) > 0 {
		in.buffer.removeFirst()
	}
	in.releaseDecoder()
	in.updates = updateDetector{}
	in.transit, in.late, in.started, in.played = transitRange{}, false, false, math.MinInt64
}
