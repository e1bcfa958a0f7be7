package forward

import "time"

const (
	// maxPlayoutAge is the age up to which a reordered or retransmitted audio packet is sent to listeners. An older one
	// is not played, but makes their jitter buffers grow.
	maxPlayoutAge = int64(600 * time.Millisecond)
	// minBreak is the sudden rise of the delay that counts as a break.
	minBreak = int64(200 * time.Millisecond)
	// reportRace is the time after a break in which a sender may still report from its earlier state.
	reportRace = int64(200 * time.Millisecond)
	// MaxReportWait is how long the first sender report after a break may take. Browsers report audio at least every
	// 7.5 s, and a relay adds 2 s.
	MaxReportWait = 10 * time.Second
)

// audioTiming detects breaks in an audio stream. At a break, either the network has stalled or the timestamps have
// stood still, and only a later sender report shows which. The layer's lock guards it.
type audioTiming struct {
	ts       uint32 // of the newest packet
	at       int64  // its arrival; 0: none
	brokeAt  int64
	outdated bool // the last sender report is from before the break
	backlog  backlog
}

// age returns how much later than the newest packet a timestamp is, if it arrives now.
func (t *audioTiming) age(ts uint32, now, rate int64) int64 {
	return now - t.at - int64(int32(ts-t.ts))*int64(time.Second)/max(rate, 1)
}

// addPacket records the newest packet.
func (t *audioTiming) addPacket(ts uint32, now int64, line *timeline) {
	if t.at != 0 {
		rise := t.age(ts, now, line.rate)
		t.backlog.addPacket(rise, now)
		if line.reported && rise > minBreak {
			t.brokeAt, t.outdated = now, true
		}
	}
	t.ts, t.at = ts, now
}

// addReport records a sender report; sent is on the local clock. A delayed report was in the same stall as the packets.
func (t *audioTiming) addReport(sent, now int64) {
	if now-t.brokeAt > reportRace || now-sent > maxReportDelay {
		t.outdated = false
	}
}

// isTooLateToPlay reports whether an audio packet is older than maxPlayoutAge.
func (l *Layer) isTooLateToPlay(p *packet, now int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return p.n > 0 && l.timing.age(p.ts, now, l.line.rate) > maxPlayoutAge
}

// awaitsReport reports whether the first sender report after a break is still expected. A relay gets no report
// meanwhile, because its node would take that for the awaited one.
func (l *Layer) awaitsReport(now int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.timing.outdated && now-l.timing.brokeAt < int64(MaxReportWait)
}

// IsOriginOutdated reports whether the time from Origin rests on a sender report from before a break in the audio. It
// may be called only after Origin has succeeded, during the same Write.
func (d *Down) IsOriginOutdated() bool {
	if !d.sound {
		return false
	}
	l := d.current
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.timing.outdated
}
