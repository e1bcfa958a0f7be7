package membership

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
)

// logWriter passes memberlist's log lines on. They say "[LEVEL] memberlist: what". Once it is
// shut down, memberlist may still have something to say, which nobody is to hear.
type logWriter struct {
	log      *slog.Logger
	rejected *atomic.Uint64 // counts messages with a wrong key or cluster name

	mu    sync.RWMutex
	ended bool
}

// end returns when nothing is being written, and nothing will be.
func (l *logWriter) end() {
	l.mu.Lock()
	l.ended = true
	l.mu.Unlock()
}

func (l *logWriter) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	level, text, _ := strings.Cut(strings.TrimPrefix(text, "["), "] ")
	text = strings.TrimPrefix(text, "memberlist: ")
	if strings.Contains(text, "decrypt") || strings.Contains(text, "label") {
		l.rejected.Add(1)
	}
	at := slog.LevelDebug
	if level == "WARN" || level == "ERR" || level == "ERROR" {
		at = slog.LevelWarn
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	if !l.ended {
		l.log.Log(context.Background(), at, text)
	}
	return len(line), nil
}
