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

// levelHandler filters log records by the level of their component, which is the logger's "part" or "dialect"
// attribute. The levels can change at run time.
type levelHandler struct {
	slog.Handler
	levels *atomic.Pointer[map[string]slog.Level]
	part   string
}

func newLevelHandler(c config.Log, w io.Writer) levelHandler {
	o := &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: replaceLogAttr}
	h := levelHandler{Handler: slog.NewTextHandler(w, o), levels: &atomic.Pointer[map[string]slog.Level]{}}
	if c.Format == "json" || c.Format == "auto" && !isTerminal(w) {
		h.Handler = slog.NewJSONHandler(w, o)
	}
	h.setLevels(c)
	return h
}

// repeatedNode is a value of remote_node that replaceLogAttr has already repeated.
type repeatedNode string

// replaceLogAttr repeats remote_node under its other released key, peer, and masks room names.
func replaceLogAttr(groups []string, a slog.Attr) slog.Attr {
	if a.Key == "remote_node" && a.Value.Kind() == slog.KindString {
		return slog.Group("", a.Key, repeatedNode(a.Value.String()), "peer", a.Value)
	}
	return maskInternalRoom(groups, a)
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
