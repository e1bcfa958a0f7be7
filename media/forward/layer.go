package forward

import (
	"sync"
	"sync/atomic"
	"time"

	"dragoman/media/internal/retime"
)

// Spec holds the fixed properties of a layer.
type Spec struct {
	RID    string // RFC 8851; empty without simulcast
	Codec  Codec
	Format int // number of the negotiated format, see Down.Formats
	Rate   int // of the RTP clock, in Hz
	SSRC   uint32
	Repair bool // the sender retransmits on NACK
	Due    *Due // marked when Tick has something to do

	Silence  Silence  // of an audio codec
	Retiming Retiming // likewise
	Spreader Spreader // for a fan-out to many subscriptions; may be nil
}

// Arrival is the metadata of a received packet.
type Arrival struct {
	At       int64
	Level    uint8 // RFC 6464, with the voice bit
	HasLevel bool
	// Out is passed to Writers as Packet.Out, also for any held packets that this call forwards. Writers may queue
	// packets in it, to be sent after Push returns.
	Out any
	// Burst holds the packet until the whole batch can be forwarded. If it is nil, the packet is forwarded
	// immediately.
	Burst *Burst

	restored bool // the packet was a redundant block of a RED packet
}

// A Layer is one incoming stream: the only one of a track, or one of a simulcast
// track.
type Layer struct {
	Spec
	source *Source
	h264   *h264Stream             // nil for other codecs
	downs  atomic.Pointer[[]*Down] // copy-on-write

	asked  atomic.Int64 // when a key frame was last asked for; 0: never
	wanted atomic.Bool  // a subscriber is waiting for a key frame
	lastAt atomic.Int64 // when the last packet came; 0: none yet
	rest   rest
	size   atomic.Uint64
	rate   atomic.Int64  // bit/s, measured
	run    run           // used only by the goroutine that calls Push
	red    redundancy    // likewise
	shared *sharedFanOut // likewise; nil until it is needed
	voice  layerVoice

	// Guards the fields below against concurrent feedback handling.
	mu       sync.Mutex
	ring     ring
	begun    bool
	high     uint64
	stale    int // packets in a row that are older than the ring
	key      keyFrame
	pid      uint16 // picture ID of the newest packet
	numbered bool   // pid is valid
	layered  bool   // see picture
	missing  missing
	line     timeline
	timing   audioTiming
	counts   reception
	bursts   burstMeter
	slide    slideMeter
	interval throughput
	starved  int      // intervals in a row
	still    []packet // copy of the key frame, shared by all stills; nil: none

	corrector  *retime.Corrector // nil without Spec.Retiming
	unreadable int               // the remaining packets; see audioLength

	measured struct {
		at, times int64
		bytes     uint64
		upper     partBytes
	}
	parts      partRates
	switchable atomic.Bool // the stream marks the frames at which temporal layers can be added

	fewKeysUntil atomic.Int64 // see AbandonMissing
	wantedAt     atomic.Int64 // when a subscription last chose to continue with the layer
	stoppedAt    atomic.Int64 // the last packet before the publisher stopped the layer; see updateStop
	starvedAt    atomic.Int64 // when the layer was last found starved
}

// keyFrame locates the start of the last key frame.
type keyFrame struct {
	known bool
	seq   uint64
	ts    uint32
	at    int64
	bytes int // received so far
}

const (
	ringVideo = 512
	ringSound = 32
	// ringDeep is the size to which a video ring can grow while a backlog or a frame fills half of it.
	ringDeep = 4096
	// ringLossySound replaces ringSound after a long loss, so that the retransmissions still reach a recording.
	ringLossySound = maxMissing
	// restart is the number of consecutive out-of-range packets after which the sender is assumed to have
	// restarted.
	restart    = 20
	measureGap = 500 * time.Millisecond
	// keyGap is the shortest time between two key frame requests.
	keyGap = int64(500 * time.Millisecond)
)

func newLayer(s *Source, spec Spec) *Layer {
	l := &Layer{Spec: spec, source: s}
	l.ring.init(l.usualRingSize())
	l.line = timeline{clock: s.clock, rate: int64(spec.Rate)}
	l.downs.Store(&[]*Down{})
	l.resetCorrector()
	return l
}

func (l *Layer) usualRingSize() int {
	if l.Codec == Sound {
		return ringSound
	}
	return ringVideo
}

// Push forwards a received packet, or holds it in a Burst. Only the source's connection calls it, from one
// goroutine at a time. It reports false for a duplicate, stale or oversized packet.
func (l *Layer) Push(h *Header, a Arrival) bool {
	if l.run.n > 0 && (a.Burst == nil || h.Seq != uint16(l.run.from)+uint16(l.run.n)) {
		l.flushRun(a.Out) // keep the order: held packets go first unless this one extends the run
	}
	p, fresh := l.accept(h, a)
	if p == nil {
		return false
	}
	if fresh {
		l.source.begin(l, a.At)
	}
	if l.Codec == Sound {
		l.pushAudio(p, a)
		return true
	}
	if p.picture.width > 0 {
		l.size.Store(uint64(p.picture.width)<<32 | uint64(p.picture.height))
	}
	l.applyFormatChange(a.At)
	if !l.hold(p, a.Burst, a.Out) {
		l.flushRun(a.Out)
		l.fanOut(p.seq, 1, p.seq != l.high, a.Out)
	}
	return true
}

// accept stores a packet in the ring. It returns nil if the packet must not be forwarded. fresh is set for the
// layer's first packet.
func (l *Layer) accept(h *Header, a Arrival) (p *packet, fresh bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(h.Payload) > slotSize {
		l.counts.oversized++
		return nil, false
	}
	l.ring.fit(l.usualRingSize(), l.high, a.At) // only here, because fanOut reads the ring without the lock
	seq := l.unwrap(h.Seq)
	if l.begun && seq+uint64(len(l.ring.slots)) <= l.high {
		l.counts.stale++
		if l.stale++; l.stale < restart {
			return nil, false
		}
		l.begun = false
		l.resetCorrector()
		seq = l.unwrap(h.Seq)
	}
	l.stale = 0
	if l.ring.hasSeen(seq) {
		l.counts.duplicates++
		return nil, false
	}
	fresh = l.recordArrival(a.At)
	newest := !l.begun || seq > l.high
	ts := l.correctTimestamp(h, a.At)
	l.trackSequence(seq, ts, a, newest)
	if newest && l.Codec == Sound && len(h.Payload) > 0 {
		l.timing.addPacket(ts, a.At, &l.line)
	}
	p = l.ring.put(seq, h.Payload, a.At)
	p.sent = SendTime(a.At)
	p.ts, p.marker, p.pad = ts, h.Marker, h.Padding
	p.level, p.heard, p.late = a.Level, a.HasLevel, !newest
	l.inspect(p, newest)
	l.followH264(p)
	l.measureFrame(p)
	l.counts.add(p, h)
	l.interval.add(h)
	return p, fresh
}

// inspect parses the payload of a stored packet, and records the start of a key frame. The lock is held.
func (l *Layer) inspect(p *packet, newest bool) {
	if p.picture = (picture{}); p.n == 0 {
		return
	}
	if p.picture = l.Codec.inspect(p.payload()); l.Codec == Sound {
		return
	}
	v := &p.picture.desc
	if l.widen(v, newest); l.Codec == AV1 {
		l.inheritLayer(p)
	}
	if (v.sync && v.temporal > 0 || v.nested && !p.picture.begins) && !l.switchable.Load() {
		l.switchable.Store(true)
	}
	switch {
	case !p.picture.begins:
	case !l.key.known || p.ts != l.key.ts:
		l.key = keyFrame{known: true, seq: p.seq, ts: p.ts, at: p.at}
		l.wanted.Store(false)
	case l.Codec == H264: // the parameter sets and each slice look like a start; only the first one is
		p.picture.begins = p.seq < l.key.seq
		l.key.seq = min(l.key.seq, p.seq)
	}
}

// widen extends a picture ID to 15 bits.
func (l *Layer) widen(d *descriptor, newest bool) {
	if d.pidAt == 0 {
		return
	}
	if d.narrow() && l.numbered {
		d.widen(l.pid)
	}
	if newest {
		l.numbered, l.pid = true, d.pid
	}
}

// unwrap extends a sequence number.
func (l *Layer) unwrap(seq uint16) uint64 {
	if !l.begun {
		// After a restart, skip well past all earlier numbers so that they cannot collide.
		return (l.high>>16+2)<<16 | uint64(seq)
	}
	return l.high + uint64(int64(int16(seq-uint16(l.high))))
}

// trackSequence records gaps and late packets.
func (l *Layer) trackSequence(seq uint64, ts uint32, a Arrival, newest bool) {
	switch {
	case !l.begun:
		l.begun, l.missing.n = true, 0
		l.counts.begin(seq)
	case !newest:
		if l.missing.remove(seq) {
			l.counts.repaired++
		} else if !a.restored && seq > l.counts.first && l.counts.missed > 0 {
			l.counts.missed-- // only reordered
		}
		if seq < l.counts.first { // the beginning came out of order
			if l.Repair {
				l.missing.add(seq+1, l.counts.first, a.At)
				l.Due.Mark()
			}
			l.counts.first = seq
		}
		return
	case seq > l.high+1 && l.Repair:
		if seq > l.high+ringSound/2 {
			l.ring.reserve(ringLossySound-1, a.At)
			l.ring.fit(l.usualRingSize(), l.high, a.At)
		}
		if !l.missing.add(l.high+1, seq, a.At) {
			l.wanted.Store(true)
		}
		l.Due.Mark()
	}
	l.counts.countNewest(seq-l.high, a.restored)
	l.high = seq
	l.line.packet(ts, a.At)
	l.counts.updateJitter(a.At, ts, l.line.rate)
}

// WantKey requests a key frame. Requests from all subscribers are limited to two a second; an early one is
// deferred.
func (l *Layer) WantKey(now int64) {
	if l.Codec == Sound {
		return
	}
	l.wanted.Store(true)
	l.sendKeyRequest(now)
	if l.wanted.Load() {
		l.Due.Mark()
	}
}

// sendKeyRequest sends a pending key frame request if the rate limit allows it.
func (l *Layer) sendKeyRequest(now int64) {
	last := l.asked.Load()
	gap := keyGap
	if l.RID != "" {
		gap *= 2 // a browser responds with key frames on all layers, which take this long to send
	}
	if now < l.fewKeysUntil.Load() {
		gap = keyGap * int64(8+l.SSRC%4) // differs between publishers, to spread their key frames
	}
	if !l.wanted.Load() || last != 0 && now-last < gap || l.expectsLargeKeyFrame(last, now) {
		return
	}
	if l.hasStopped(now) { // a browser would send key frames on its other layers, and resumes this one with a key frame
		l.wanted.Store(false)
		return
	}
	if l.asked.CompareAndSwap(last, max(now, 1)) {
		l.mu.Lock()
		l.counts.keyRequests++
		l.mu.Unlock()
		l.source.up.RequestKey(l)
	}
}

// Tick sends a pending key frame request, and appends the sequence numbers to be NACKed to nack.
func (l *Layer) Tick(now int64, nack []uint16) []uint16 {
	before := len(nack)
	l.mu.Lock()
	_, oldest := l.span()
	nack, lost := l.missing.due(now, oldest, nack)
	l.counts.nacked += uint64(len(nack) - before)
	l.counts.lost += uint64(lost)
	more := l.missing.n > 0
	l.mu.Unlock()
	if lost > 0 && l.Codec != Sound {
		l.wanted.Store(true)
	}
	if l.wanted.Load() && len(*l.downs.Load()) == 0 { // a later subscription makes its own request
		l.wanted.Store(false)
	}
	l.sendKeyRequest(now)
	if more || l.wanted.Load() {
		l.Due.Mark()
	}
	return nack
}

// SenderReport records a sender report (RFC 3550, 6.4.1) that arrived now.
func (l *Layer) SenderReport(ntp uint64, ts uint32, now int64) {
	at := l.source.clock.observe(ntp, now)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.useReport(ts, at, now)
	l.counts.lastReport, l.counts.reportAt = uint32(ntp>>16), now
}

// timestampAt returns the layer's RTP timestamp at a local time.
func (l *Layer) timestampAt(now int64) uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.line.timestampAt(now)
}

// Last returns when the last packet came, 0 if none ever did.
func (l *Layer) Last() int64 { return l.lastAt.Load() }

// Begun reports whether a packet ever came.
func (l *Layer) Begun() bool { return l.lastAt.Load() != 0 }

// Idle returns for how long no packet has come.
func (l *Layer) Idle(now int64) time.Duration { return time.Duration(now - l.lastAt.Load()) }

// Size returns the size of the last key frame's picture in pixels, zero if it is
// not known.
func (l *Layer) Size() (width, height int) {
	s := l.size.Load()
	return int(s >> 32), int(s & 0xffffffff)
}

// Bitrate returns the layer's recent bitrate, in bit/s.
func (l *Layer) Bitrate() int { return int(l.rate.Load()) }

// measure updates the bitrate. It is called periodically.
func (l *Layer) measure(now int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := &l.measured
	passed := now - m.at
	if m.at != 0 && passed < int64(measureGap) {
		return
	}
	if m.at != 0 {
		if l.counts.bytes == m.bytes && l.Idle(now) > stalled {
			m.times = 0 // restart with a short averaging window
		}
		parts := int64(2)
		if m.times++; l.RID != "" || l.spatialLayers() > 1 {
			parts = min(max(m.times/3, 2), steady)
		}
		average(&l.rate, l.counts.bytes-m.bytes, passed, parts)
		l.rate.CompareAndSwap(0, 1) // 0 means unknown, and a static screen is known to cost nothing
		l.bursts.addRate(l.counts.bytes-m.bytes, passed)
		l.parts.measure(&l.counts.upper, &m.upper, l.counts.bytes != m.bytes, passed, parts)
	}
	if now-l.key.at > stillGap {
		l.still = nil
	}
	m.at, m.bytes, m.upper = now, l.counts.bytes, l.counts.upper
}

// steady is the number of measurements over which a settled simulcast layer's bitrate is averaged. A key frame
// causes a peak and then a dip in all layers; subscribers that followed it would switch layers and request yet
// another key frame.
const steady = 10

// average updates a moving average, with weight 1/parts, from bytes received in passed nanoseconds.
func average(bps *atomic.Int64, bytes uint64, passed, parts int64) {
	rate := int64(float64(bytes) * 8e9 / float64(passed))
	if last := bps.Load(); last != 0 {
		rate = (rate + (parts-1)*last) / parts
	}
	bps.Store(rate)
}

// bounds returns the newest packet and the oldest that the ring may have.
func (l *Layer) bounds() (high, oldest uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.span()
}

// span is bounds with the lock held.
func (l *Layer) span() (high, oldest uint64) {
	if n := uint64(len(l.ring.slots)); l.high >= n {
		oldest = l.high - n + 1
	}
	return l.high, oldest
}

// fetch copies a packet, its payload to buf.
func (l *Layer) fetch(seq uint64, into *packet, buf *slot) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.ring.get(seq)
	if p == nil {
		return false
	}
	*into = *p
	into.buf = buf
	copy(buf[:], p.payload())
	return true
}
