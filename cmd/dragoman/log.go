package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"

	"github.com/coreos/go-systemd/v22/journal"

	"dragoman/bridge"
	"dragoman/config"
)

// levelHandler filters log records by the level of their component, which is the logger's "part" or "dialect"
// attribute. The levels can change at run time.
type levelHandler struct {
	slog.Handler
	levels *atomic.Pointer[map[string]slog.Level]
	part   string
}

func newLevelHandler(c config.Log, w io.Writer) levelHandler {
	isJSON := c.Format == "json" || c.Format == "auto" && !isTerminal(w)
	if isJournal, _ := journal.StderrIsJournalStream(); isJournal && w == io.Writer(os.Stderr) { // false on error
		w = priorityWriter{w}
	}
	o := &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: maskInternalRoom}
	h := levelHandler{Handler: slog.NewTextHandler(w, o), levels: &atomic.Pointer[map[string]slog.Level]{}}
	if isJSON {
		h.Handler = slog.NewJSONHandler(w, o)
	}
	h.setLevels(c)
	return h
}

// priorityWriter starts each record of a slog handler with its syslog priority, which the journal removes from the
// message; see sd-daemon(3).
type priorityWriter struct{ to io.Writer }

// Write implements io.Writer. A handler writes one record at a time, in which only the time precedes the level.
func (w priorityWriter) Write(record []byte) (int, error) {
	_, level, _ := bytes.Cut(record, []byte(slog.LevelKey))
	level = bytes.TrimLeft(level, `":=`)
	priority := journal.PriInfo
	switch {
	case bytes.HasPrefix(level, []byte("ERROR")):
		priority = journal.PriErr
	case bytes.HasPrefix(level, []byte("WARN")):
		priority = journal.PriWarning
	case bytes.HasPrefix(level, []byte("DEBUG")):
		priority = journal.PriDebug
	}
	if _, err := fmt.Fprintf(w.to, "<%d>%s", priority, record); err != nil {
		return 0, err
	}
	return len(record), nil
}

// maskInternalRoom keeps the secret part of an internal room's name out of the log.
func maskInternalRoom(_ []string, a slog.Attr) slog.Attr {
	if a.Key != "room" || !bridge.RoomID(a.Value.String()).Internal() {
		return a
	}
	dialect, _, _ := strings.Cut(a.Value.String(), "*")
	return slog.String(a.Key, dialect+"*")
}

// setLevels replaces the log levels.
func (h levelHandler) setLevels(c config.Log) {
	levels := c.Levels()
	h.levels.Store(&levels)
}

// Enabled implements slog.Handler.
func (h levelHandler) Enabled(_ context.Context, l slog.Level) bool {
	levels := *h.levels.Load()
	if least, said := levels[h.part]; said {
		return l >= least
	}
	return l >= levels[""]
}

// WithAttrs implements slog.Handler.
func (h levelHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		if a.Key == "part" || a.Key == "dialect" {
			h.part = a.Value.String()
		}
	}
	h.Handler = h.Handler.WithAttrs(attrs)
	return h
}

// WithGroup implements slog.Handler.
func (h levelHandler) WithGroup(name string) slog.Handler {
	h.Handler = h.Handler.WithGroup(name)
	return h
}
