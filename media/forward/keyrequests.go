package forward

import "time"

// keyRequestLimiter rate-limits one subscriber's key frame requests. Browsers answer a request with a large key
// frame on every layer, so one lossy subscriber could make the video stutter for all others. If the track has
// other subscribers, each request therefore lengthens the wait for the next.
type keyRequestLimiter struct {
	last int64  // when a request was last forwarded; 0: never
	gap  int64  // minimum time from last to the next request
	owed bool   // a request is deferred
	keys uint64 // key frames sent when it was deferred; a new key frame cancels it
}

const (
	maxKeyRequestGap = int64(4 * time.Second)
	keyBackoffReset  = int64(10 * time.Second) // the backoff resets after this long without a request
)

const (
	largeFrame = 100_000 // bytes
	// largeKeyDelay is how long a key frame may wait in its publisher's pacer behind a largeFrame.
	largeKeyDelay = int64(2 * time.Second)
)

// expectsLargeKeyFrame reports whether the response to a request is probably on its way. Repeating the request would
// cause a second key frame.
func (l *Layer) expectsLargeKeyFrame(askedAt, now int64) bool {
	if l.bursts.largest.Load() < largeFrame || now-askedAt >= largeKeyDelay {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.key.at < askedAt
}

// allow reports whether a request may be forwarded now.
func (w *keyRequestLimiter) allow(now int64) bool {
	switch passed := now - w.last; {
	case w.last == 0 || passed > keyBackoffReset:
		w.gap = keyGap
	case passed < w.gap:
		return false
	default:
		w.gap = min(2*w.gap, maxKeyRequestGap)
	}
	w.last, w.owed = max(now, 1), false
	return true
}

// WantKey forwards a subscriber's key frame request to the publisher.
func (d *Down) WantKey(now int64) {
	d.mu.Lock()
	l := d.wanted
	if l == nil {
		l = d.current
	}
	d.sets.supplied = 0 // the client may have lost them
	isExplained := d.explainsKeyRequest(now)
	d.mu.Unlock()
	if l == nil || isExplained {
		return
	}
	// Relays and outlets (exact) request on behalf of many subscribers and are not limited.
	if t := l.source.Track(); t != nil && !d.exact && t.Receivers() > 1 && !d.allowKeyRequest(now) {
		return
	}
	l.WantKey(now)
}

// allowKeyRequest reports whether a request may be forwarded now, and defers it otherwise.
func (d *Down) allowKeyRequest(now int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.keyLimiter.allow(now) {
		return true
	}
	d.deferKeyRequest()
	return false
}

// deferKeyRequest leaves a request to the next Tick at which it is allowed. The lock is held.
func (d *Down) deferKeyRequest() {
	d.keyLimiter.owed, d.keyLimiter.keys = true, d.counts.KeyFrames
	d.scheduleTick()
}

// sendDeferredKeyRequest forwards a deferred request if it is due and still needed. The lock is held.
func (d *Down) sendDeferredKeyRequest(now int64) {
	w := &d.keyLimiter
	l := d.wanted
	if l == nil {
		l = d.current
	}
	switch {
	case !w.owed:
	case l == nil || d.counts.KeyFrames != w.keys:
		w.owed = false
	case w.allow(now):
		l.wanted.Store(true)
		l.Due.Mark()
	default:
		d.scheduleTick()
	}
}

// LastKeyFrame returns when the latest key frame started to arrive, or 0.
func (l *Layer) LastKeyFrame() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.key.at
}
