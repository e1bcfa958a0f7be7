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
func (st *sessionState) scheduleQualityCheck() {
	if st.quality.timer == nil && len(st.peers) > 0 && !st.kind.Hidden() {
		st.quality.timer = time.AfterFunc(qualityInterval, st.checkQuality)
	}
}

// checkQuality measures the quality. If it has changed, the session's goroutine is woken to report it.
func (st *sessionState) checkQuality() {
	st.mu.Lock()
	peers := slices.Clone(st.peers)
	st.mu.Unlock()
	usage := make([]Usage, len(peers))
	for i, pc := range peers {
		usage[i] = pc.Usage()
	}
	st.mu.Lock()
	q, connected, interrupted := &st.quality, false, false
	for i, pc := range peers {
		u := usage[i]
		if u.Packets >= pc.packets && u.Lost >= pc.lost { // the counters decrease when a stream is replaced
			q.packets, q.lost = q.packets+u.Packets-pc.packets, q.lost+u.Lost-pc.lost
		}
		pc.packets, pc.lost = u.Packets, u.Lost
		connected = connected || u.State == PeerConnected
		interrupted = interrupted || u.State == PeerDisconnected || u.State == PeerFailed
	}
	q.update(connected, interrupted)
	changed := q.score != q.reported
	q.stop()
	st.scheduleQualityCheck()
	st.mu.Unlock()
	if changed {
		st.wake()
	}
}
