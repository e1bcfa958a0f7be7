package forward

import "time"

// A new slide is one frame that can occupy a slow line for seconds. A paced subscription therefore stays in catch-up:
// it sends complete frames from the layer's ring at a given bitrate, and makes up for the lag while the screen rests.
// It needs a key frame only if the screen changes faster than the line can follow.

const (
	// minSkipGain is the time that a key frame must save to be requested.
	minSkipGain = int64(1500 * time.Millisecond)
	// minRefinementGain replaces minSkipGain if the unsent frames seem only to refine the visible slide.
	minRefinementGain = int64(6 * time.Second)
	// skipGap is the age of a layer's key frame from which paced subscriptions may request the next one.
	skipGap = int64(8 * time.Second)
	// skipPatience is how long the line is kept free for a requested key frame, or for a missing packet.
	skipPatience = int64(2 * time.Second)
	// toleratedLag is the part of a frame's lag that is left to the client's jitter buffer.
	toleratedLag = int64(100 * time.Millisecond)
	// longFrameGap is the time between two frames from which a client may send a PLI. Chromium does after 3 s.
	longFrameGap = int64(2 * time.Second)
	// feedbackTime is how long after a frame a PLI may still predate its arrival.
	feedbackTime = int64(700 * time.Millisecond)
	// pacedRepeatGap is how long NACKs are ignored after a paced retransmission, which is probably in flight.
	pacedRepeatGap = int64(200 * time.Millisecond)
	// manyRepairs is the number of queued retransmissions that only an overflow of the line causes.
	manyRepairs = 16
	// overflowTail is the time for the last manyRepairs retransmissions and their feedback.
	overflowTail = 2 * feedbackTime
	// maxPacedSegments replaces maxSegments, because each tick adds one.
	maxPacedSegments = 256
	// rateLag is how long the bandwidth estimator needs to measure a new send rate.
	rateLag = int64(time.Second)
	// maxDrainRate is the rate at which the backlog is sent at most after pacing was turned off, in bit/s.
	maxDrainRate = 20_000_000
)

// slidePacer is the state of a paced subscription. Its position is Down.catchUpNext.
type slidePacer struct {
	rate   int64 // bit/s; 0: the subscription is not paced
	ending bool  // pacing ends when the subscription has caught up
	due    int64 // when the next packet may leave

	frame        pacedFrame
	lag          uint32 // the part of the segment's timestamp offset that is due to pacing
	askedAt      int64  // when a key frame was requested; 0: none is expected
	idleAt       int64  // when there was last nothing to send
	finishedAt   int64  // when the last frame was sent completely
	excusedUntil int64  // see explainsKeyRequest
}

// pacedFrame is the frame that is being sent.
type pacedFrame struct {
	end     uint64 // its last incoming packet; 0: no frame is being sent
	stampAt int64  // the time that its outgoing timestamp stands for
	isKey   bool
}

// timeFor returns the time that bytes take at the pacer's rate.
func (s *slidePacer) timeFor(bytes int) int64 { return int64(bytes) * 8 * int64(time.Second) / s.rate }

// yieldToProbe suspends a slide that has just started, because the probe's padding was computed for an idle line.
func (s *slidePacer) yieldToProbe(now int64) {
	if s.frame.stampAt > now && now-s.idleAt < rateLag {
		s.due = max(s.due, now+stillBurst)
	}
}

// PaceSlides limits the video and its retransmissions to bps, in bit/s; 0 ends the limit. Neither change needs a key
// frame. It is called periodically.
func (d *Down) PaceSlides(bps int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := &d.slides
	s.ending = bps == 0
	switch {
	case bps > 0:
		s.rate = int64(bps)
		if d.current != nil && d.catchUpNext == 0 {
			d.catchUpNext = d.lastIn + 1
		}
		d.scheduleTick()
	case d.current == nil:
		*s = slidePacer{}
	default:
		s.rate = min(2*s.rate, maxDrainRate)
	}
}

// Backlog returns the bits that a paced subscription has yet to send.
func (d *Down) Backlog() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.isPaced() || d.current == nil || d.catchUpNext == 0 {
		return 0
	}
	return 8 * (d.current.findUnsent(d.catchUpNext, d.now.limit).total + len(d.pace.queue)*pacedSize)
}

func (d *Down) isPaced() bool { return d.slides.rate > 0 }

// sendPaced sends the retransmissions and then the new packets that are due.
func (d *Down) sendPaced(now int64) {
	l, s := d.current, &d.slides
	if l == nil {
		return
	}
	l.reserveBacklog(d.catchUpNext, now)
	d.scheduleTick()
	if len(d.pace.queue) > manyRepairs {
		d.dropOutdatedRepairs(l)
	}
	s.due = max(s.due, now-stillBurst)
	for s.due <= now {
		packets, bytes := d.counts.Packets, d.counts.Bytes
		if len(d.pace.queue) > 0 {
			d.sendPacedRepair(now)
		} else if !d.sendPacedPacket(l, now) {
			s.idleAt = now
			break
		}
		s.due += s.timeFor(int(d.counts.Bytes - bytes + HeaderSize*(d.counts.Packets-packets)))
	}
	if s.ending && s.lag == 0 && s.frame.end == 0 {
		d.splitSegment()
		d.now.sent = 0
		*s = slidePacer{} // the ordinary catch-up takes over
	}
}

// sendPacedPacket forwards the next packet, and reports false if none is ready.
func (d *Down) sendPacedPacket(l *Layer, now int64) bool {
	s := &d.slides
	if s.frame.end == 0 && !d.startPacedFrame(l, now) {
		return false
	}
	var p packet
	room := l.ring.borrow()
	defer l.ring.pool.Put(room)
	if !l.fetch(d.catchUpNext, &p, room) {
		d.counts.Outrun += s.frame.end - d.catchUpNext + 1
		s.frame = pacedFrame{}
		return false
	}
	if sent := max(SendTime(now), 1); sent != d.now.sent {
		d.splitSegment()
		d.now.sent = sent
	}
	before := d.lastOut
	p.at = s.frame.stampAt
	d.forwardPacket(l, &p)
	d.caught, d.catchUpNext = p.seq, p.seq+1
	if d.lastOut != before {
		d.recordPacedPacket(&p, now)
	}
	if p.seq == s.frame.end {
		s.frame = pacedFrame{}
	}
	return true
}

// recordPacedPacket updates the times that depend on the progress of the frame.
func (d *Down) recordPacedPacket(p *packet, now int64) {
	s := &d.slides
	if s.frame.isKey || now-s.finishedAt > longFrameGap {
		s.excusedUntil = now + feedbackTime
	}
	if p.seq == s.frame.end {
		s.finishedAt = now
	} else if p.at > now { // video that interrupts the frame continues from the current time
		d.lastTS, d.lastAt = p.ts+d.now.ts-ticks(p.at-now, d.rate), now
	}
}

// startPacedFrame selects the next frame, and reports false if the subscription has to wait for one.
func (d *Down) startPacedFrame(l *Layer, now int64) bool {
	s := &d.slides
	u := l.findUnsent(d.catchUpNext, d.now.limit)
	if u.key.known && u.key.seq > d.catchUpNext && d.skipToKeyFrame(l, u.key.seq) {
		u = l.findUnsent(d.catchUpNext, d.now.limit)
	}
	isKey := u.key.known && u.key.seq == d.catchUpNext
	if d.awaitKeyFrame(l, &u, isKey, now) || u.end == 0 {
		if u.total > 0 && now-s.finishedAt > longFrameGap {
			s.excusedUntil = now + feedbackTime
		}
		return false
	}
	s.frame = pacedFrame{end: u.end, stampAt: u.at, isKey: isKey}
	d.stampPacedFrame(l, &u, now)
	return true
}

// stampPacedFrame sets the timestamp of the selected frame.
func (d *Down) stampPacedFrame(l *Layer, u *unsent, now int64) {
	s := &d.slides
	// A frame may have begun before the pacing did. In H.264, it may also continue after a marker bit.
	hasBegun := (d.open || l.Codec == H264) && u.ts+d.now.ts == d.lastTS
	switch {
	case u.size == 0 || hasBegun:
	case !l.reordersFrames():
		s.frame.stampAt = max(u.at, now+s.timeFor(u.size)-toleratedLag)
		d.delayTimestamp(u.ts, s.frame.stampAt-u.at)
	case s.frame.isKey && s.lag != 0: // a change between key frames would alter the order of presentation
		d.delayTimestamp(u.ts, 0)
	}
}

// skipToKeyFrame omits the packets before a key frame. It reports false if the ring has lost that frame.
func (d *Down) skipToKeyFrame(l *Layer, seq uint64) bool {
	var p packet
	room := l.ring.borrow()
	defer l.ring.pool.Put(room)
	if !l.fetch(seq, &p, room) {
		return false
	}
	offset, lag := d.now.ts, d.slides.lag
	d.startSegment(l, &p)
	d.now.ts, d.slides.lag = offset, lag
	d.catchUpNext = seq
	return true
}

// awaitKeyFrame requests a key frame if the unsent packets have a lasting gap, or take much longer than a key frame
// would. It reports whether the line should be kept free for it.
func (d *Down) awaitKeyFrame(l *Layer, u *unsent, isKey bool, now int64) bool {
	s := &d.slides
	isBlocked := u.end == 0 && u.blockedAt != 0 && now-u.blockedAt > skipPatience
	isBehind := !isKey && s.isWorthSkipping(u, int64(l.bursts.sustained.Load()) > s.rate)
	if !isBlocked && !isBehind {
		s.askedAt = 0
		return false
	}
	if allowedAt := u.key.at + skipGap; now < allowedAt {
		return now+s.timeFor(u.size) > allowedAt+minSkipGain
	}
	if s.askedAt == 0 {
		s.askedAt = now
		l.wanted.Store(true)
		l.Due.Mark()
	}
	return now-s.askedAt < skipPatience
}

// isWorthSkipping reports whether a key frame would show the current content much earlier. It costs the other viewers
// least at a new slide, which is not yet refined.
func (s *slidePacer) isWorthSkipping(u *unsent, neverCatchesUp bool) bool {
	key := max(u.largest, u.key.bytes)
	switch {
	case neverCatchesUp:
		return s.timeFor(u.total-key) > minSkipGain
	case u.toLastSlide > 0:
		return s.timeFor(u.toLastSlide-key) > minSkipGain
	}
	return s.timeFor(u.total-key) > minRefinementGain
}

// delayTimestamp moves the next frame, whose incoming timestamp is ts, by lag nanoseconds. A browser would take a late
// frame for jitter, and delay the following frames and the audio.
func (d *Down) delayTimestamp(ts uint32, lag int64) {
	base := d.now.ts - d.slides.lag
	delay := ticks(lag, d.rate)
	if d.begun && int32(ts+base+delay-d.lastTS) <= 0 {
		delay = d.lastTS + ticks(int64(time.Millisecond), d.rate) - ts - base
	}
	d.splitSegment()
	d.now.ts, d.slides.lag = base+delay, delay
}

// splitSegment starts a segment after the last packet, so that changes do not affect retransmissions.
func (d *Down) splitSegment() {
	if d.lastIn >= d.now.from {
		d.archive(d.lastIn)
	}
	d.now.from = d.lastIn + 1
}
