package bridge

import (
	"slices"
	"time"
)

const (
	// qualityInterval is the time between two measurements of a session's connection quality.
	qualityInterval = 5 * time.Second
	// minQualitySample is the number of packets from which a loss ratio is significant.
	minQualitySample = 50
)

// The scores that a session reports.
const (
	poorQuality      = 1
	goodQuality      = 3
	excellentQuality = 5
)

// qualityMeter scores the packet loss on all peers of a session. The mutex of sessionState guards it.
type qualityMeter struct {
	timer           *time.Timer // nil while the session has no peers
	packets, lost   uint64      // since the last significant sample
	score, reported int         // 0: unknown
}

func (q *qualityMeter) stop() {
	if q.timer != nil {
		q.timer.Stop()
		q.timer = nil
	}
}

// pendingReport returns the command that brings the room up to date, if one is needed.
func (q *qualityMeter) pendingReport() []Command {
	if q.score == q.reported {
		return nil
	}
	return []Command{ReportQuality{Score: q.score}}
}

// update scores the sample. Without enough packets, only the state of the transports counts.
func (q *qualityMeter) update(connected, interrupted bool) {
	switch {
	case q.packets >= minQualitySample:
		q.score = scoreLoss(float64(q.lost) / float64(q.packets))
		q.packets, q.lost = 0, 0
	case connected && q.lost == 0:
		q.score = excellentQuality
	case interrupted && !connected:
		q.score = poorQuality
	}
}

func scoreLoss(ratio float64) int {
	switch {
	case ratio < 0.03:
		return excellentQuality
	case ratio < 0.1:
		return goodQuality
	}
	return poorQuality
}

// scheduleQualityCheck sets the timer while a visible participant has peers. The caller holds the mutex.
func (h *sessionState) scheduleQualityCheck() {
	if h.quality.timer == nil && len(h.peers) > 0 && !h.kind.Hidden() {
		h.quality.timer = time.AfterFunc(qualityInterval, h.checkQuality)
	}
}

// checkQuality measures the quality. If it has changed, the session's goroutine is woken to report it.
func (h *sessionState) checkQuality() {
	h.mu.Lock()
	peers := slices.Clone(h.peers)
	h.mu.Unlock()
	usage := make([]Usage, len(peers))
	for i, l := range peers {
		usage[i] = l.Usage()
	}
	h.mu.Lock()
	q, connected, interrupted := &h.quality, false, false
	for i, l := range peers {
		u := usage[i]
		if u.Packets >= l.packets && u.Lost >= l.lost { // the counters decrease when a stream is replaced
			q.packets, q.lost = q.packets+u.Packets-l.packets, q.lost+u.Lost-l.lost
		}
		l.packets, l.lost = u.Packets, u.Lost
		connected = connected || u.State == PeerConnected
		interrupted = interrupted || u.State == PeerDisconnected || u.State == PeerFailed
	}
	q.update(connected, interrupted)
	changed := q.score != q.reported
	q.stop()
	h.scheduleQualityCheck()
	h.mu.Unlock()
	if changed {
		h.wake()
	}
}
