package membership

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
)

// logWriter forwards memberlist's log lines, which have the form "[LEVEL] memberlist: text". It drops the lines
// that memberlist writes after shutdown.
type logWriter struct {
	log      *slog.Logger
	rejected *atomic.Uint64 // counts messages with a wrong key or cluster name
	quiet    atomic.Bool    // see Gossip.SetQuiet

	mu    sync.RWMutex
	ended bool
}

// SetQuiet moves memberlist's warnings to the debug level, or back. It is for a fault whose cause the caller logs.
func (g *Gossip) SetQuiet(quiet bool) { g.logWriter.quiet.Store(quiet) }

// end waits for writes in progress and discards all later ones.
func (l *logWriter) end() {
	l.mu.Lock()
	l.ended = true
	l.mu.Unlock()
}

func (l *logWriter) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	level, text, _ := strings.Cut(strings.TrimPrefix(text, "["), "] ")
	text = strings.TrimPrefix(text, "memberlist: ")
	isPortCheck := strings.Contains(text, `stream with unacceptable label ""`) // by the doctor or a monitor
	if isPortCheck {
		level = "DEBUG"
	} else if strings.Contains(text, "decrypt") || strings.Contains(text, "label") {
		l.rejected.Add(1)
	}
	at := slog.LevelDebug
	if (level == "WARN" || level == "ERR" || level == "ERROR") && !l.quiet.Load() {
		at = slog.LevelWarn
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	if !l.ended {
		l.log.Log(context.Background(), at, text)
	}
	return len(line), nil
}
