package serve

import (
	"log/slog"
	"strings"

	"dragoman/dialects/admin"
)

// roomLog is the log handler for rooms. It discards the log of the rooms that /livez creates every few seconds.
type roomLog struct{ slog.Handler }

// WithAttrs implements slog.Handler. Each room's logger has a "room" attribute.
func (l roomLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		if a.Key == "room" && strings.HasPrefix(a.Value.String(), admin.Heartbeat) {
			return slog.DiscardHandler
		}
	}
	return roomLog{l.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (l roomLog) WithGroup(name string) slog.Handler { return roomLog{l.Handler.WithGroup(name)} }
