package gate

import (
	"sync"
	"time"
)

// The limits of a LogLimiter, per minute.
const (
	linesPerReason = 20
	maxReasons     = 100
)

// A LogLimiter rate-limits log lines by their reason, so that a frequent refusal does not hide a rare one. A nil LogLimiter
// allows all lines.
type LogLimiter struct {
	mu    sync.Mutex
	since time.Time
	lines map[string]int
}

// Allow counts a line, and reports whether it is within the limits.
func (l *LogLimiter) Allow(reason string) bool {
	if l == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.since) >= time.Minute {
		l.since, l.lines = time.Now(), map[string]int{}
	}
	if l.lines[reason] == 0 && len(l.lines) >= maxReasons {
		return false
	}
	l.lines[reason]++
	return l.lines[reason] <= linesPerReason
}
