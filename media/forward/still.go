package forward

import (
	"slices"
	"time"
)

// still sends an occasional key frame to a paused subscription. If bandwidth is lacking, it does so slowly enough that
// audio does not queue behind it.
type still struct {
	rate    int64    // bit/s; 0: stills are off
	due     int64    // when the next packet may leave, or the next frame be taken
	eager   bool     // SendStills has started the stills
	packets []packet // shared with other subscriptions
	endsAt  int64    // when the last packet is due
	segment segment
}

const (
	// stillGap is the time between two stills. Each may cost all viewers a key frame.
	stillGap = int64(5 * time.Second)
	// maxStill is how many packets a still may have. Larger key frames are not shown.
	maxStill = 2048
	// shortStill is the number of unsent packets up to which a still keeps its rate, on which its timestamp depends.
	shortStill = 64
	// stillHold is how long the placeholder waits after the stills end, so that it does not flash before the video.
	stillHold = int64(2 * time.Second)
	// stillBurst is the longest sending time that one Tick makes up for.
	stillBurst = int64(40 * time.Millisecond)
	// fastStills is the rate of SendStills, in bit/s.
	fastStills = 3_600_000
)

// SendStills is Still for a subscription that does not lack bandwidth. The first still is due immediately.
func (t *Track) SendStills(d *Down, now int64) {
	d.mu.Lock()
	d.still.rate = fastStills
	if !d.still.eager {
		d.still.eager, d.still.due = true, now
	}
	d.mu.Unlock()
	t.Still(d, fastStills, now)
}

// showsStills reports whether stills are on and have replaced the placeholder. The lock is held.
func (d *Down) showsStills() bool {
	return len(d.still.packets) > 0 || d.still.rate > 0 && d.begun && d.lastOut != d.blank.out
}

// stillLayer returns the layer that stills are taken from, or nil.
func (d *Down) stillLayer(layers []*Layer) *Layer {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.IndexFunc(layers, func(l *Layer) bool { return !d.exact || l.Name() == d.target }); i >= 0 {
		return layers[i]
	}
	return nil
}

// Still sends stills of the lowest layer to a paused subscription, at bps bit/s; 0 turns them off. It is called
// several times a second.
func (t *Track) Still(d *Down, bps int, now int64) {
	if !d.stillDue(bps, now) {
		return
	}
	t.mu.Lock() // so that a gate which closes meanwhile ends the still
	var ask *Layer
	if t.source != nil && t.Open() {
		if l := d.stillLayer(t.source.Layers()); l != nil && !d.takeStill(l, now) {
			ask = l
		}
	}
	t.mu.Unlock()
	if ask != nil && now-ask.asked.Load() >= stillGap {
		ask.WantKey(now)
	}
}

func (d *Down) stillDue(bps int, now int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := &d.still
	if bps == 0 || s.rate == 0 {
		*s = still{due: now + stillGap} // the last frame before the pause is the first still
	}
	if len(s.packets) == 0 || len(s.packets) > shortStill {
		s.rate = int64(bps)
	}
	return now >= s.due && len(s.packets) == 0
}

// takeStill begins to send the layer's latest key frame. It reports false if it needs a new one.
func (d *Down) takeStill(l *Layer, now int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.live || !d.paused || d.still.rate == 0 || d.current != nil || d.payloadType(l) == NoFormat {
		return true
	}
	frame := l.shareKeyFrame(now - stillGap)
	if frame == nil {
		return false
	}
	// Browsers delay the audio to match a late frame, so the timestamp is the time at which the still is complete.
	complete := now
	for i := range len(frame) - 1 {
		complete += d.still.timeFor(&frame[i])
	}
	first := frame[0]
	first.at = complete
	d.still.due, d.still.endsAt = now, complete
	d.startSegment(l, &first)
	d.insertStillSets(l, frame, now)
	d.still.packets, d.still.segment = frame, d.now
	d.current, d.now = nil, segment{}
	d.scheduleTick()
	return true
}

// timeFor returns the time that a packet takes at the rate of the stills.
func (s *still) timeFor(p *packet) int64 { return int64(p.n) * 8 * int64(time.Second) / s.rate }

// sendStill sends the next packets of a still, if they are due. Stills are not retransmitted.
func (d *Down) sendStill(now int64) {
	s := &d.still
	if len(s.packets) == 0 {
		return
	}
	d.scheduleTick()
	for s.due = max(s.due, now-stillBurst); len(s.packets) > 0 && s.due <= now; s.packets = s.packets[1:] {
		p := s.packets[0]
		p.at, p.sent = s.endsAt, SendTime(now)
		d.send(&s.segment, &p, false)
		s.due += s.timeFor(&p)
		if len(s.packets) > 1 { // video that interrupts the still continues from the current time
			d.lastTS, d.lastAt = d.out.TS-ticks(p.at-now, d.rate), now
		}
	}
	if len(s.packets) == 0 {
		s.packets, s.due = nil, now+stillGap
	}
}

// shareKeyFrame returns the latest key frame's lowest spatial layer, or nil if it is incomplete or arrived before
// after. All callers get the same copy, and must not modify it.
func (l *Layer) shareKeyFrame(after int64) []packet {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.key.known || l.key.at < after {
		return nil
	}
	if l.still == nil || l.still[0].seq != l.key.seq {
		l.still = l.copyKeyFrame()
	}
	return l.still
}

// copyKeyFrame copies the frame for shareKeyFrame. The lock is held.
func (l *Layer) copyKeyFrame() []packet {
	layered := l.spatialLayers() > 1
	isLast := func(p *packet) bool { return l.endsFrame(p) || layered && p.picture.desc.ends }
	last := l.ring.get(l.key.seq)
	for last != nil && !isLast(last) {
		last = l.ring.get(last.seq + 1)
	}
	if last == nil || last.seq-l.key.seq >= maxStill {
		return nil
	}
	frame := make([]packet, last.seq-l.key.seq+1)
	payloads := make([]slot, len(frame))
	for i := range frame {
		frame[i] = *l.ring.get(l.key.seq + uint64(i))
		copy(payloads[i][:], frame[i].payload())
		frame[i].buf = &payloads[i]
	}
	frame[len(frame)-1].marker = true
	return frame
}
