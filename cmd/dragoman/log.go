package main

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/config"
)

// newLog writes what the configuration says; the levels can be changed while the program
// runs.
func newLog(c config.Log, w io.Writer) *slog.Logger { return slog.New(newByPart(c, w)) }

// byPart leaves out lines by the part of the program that they are of: the attribute "part",
// or "dialect", of the logger.
type byPart struct {
	slog.Handler
	levels *atomic.Pointer[map[string]slog.Level]
	part   string
}

func newByPart(c config.Log, w io.Writer) byPart {
	o := &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: maskInternalRoom}
	h := byPart{Handler: slog.NewTextHandler(w, o), levels: &atomic.Pointer[map[string]slog.Level]{}}
	if c.Format == "json" || c.Format == "auto" && !isTerminal(w) {
		h.Handler = slog.NewJSONHandler(w, o)
	}
	h.set(c)
	return h
}

// maskInternalRoom keeps the secret part of an internal room's name out of the log.
func maskInternalRoom(_ []string, a slog.Attr) slog.Attr {
	if a.Key != "room" || !bridge.RoomID(a.Value.String()).Internal() {
		return a
	}
	dialect, _, _ := strings.Cut(a.Value.String(), "*")
	return slog.String(a.Key, dialect+"*")
}

// set takes other levels.
func (h byPart) set(c config.Log) {
	levels := c.Levels()
	h.levels.Store(&levels)
}

// Enabled implements slog.Handler.
func (h byPart) Enabled(_ context.Context, l slog.Level) bool {
	levels := *h.levels.Load()
	if least, said := levels[h.part]; said {
		return l >= least
	}
	return l >= levels[""]
}

// WithAttrs implements slog.Handler.
func (h byPart) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		if a.Key == "part" || a.Key == "dialect" {
			h.part = a.Value.String()
		}
	}
	h.Handler = h.Handler.WithAttrs(attrs)
	return h
}

// WithGroup implements slog.Handler.
func (h byPart) WithGroup(name string) slog.Handler {
	h.Handler = h.Handler.WithGroup(name)
	return h
}
