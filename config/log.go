package config

import (
	"log/slog"
	"strings"
)

var levels = map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError}

// Levels returns the minimum log level of each component. The key "" holds the level of all other components.
func (l Log) Levels() map[string]slog.Level {
	out := map[string]slog.Level{"": levels[l.Level]}
	for _, one := range l.Parts {
		part, level, _ := strings.Cut(one, "=")
		out[strings.TrimSpace(part)] = levels[strings.ToLower(strings.TrimSpace(level))]
	}
	return out
}

func (l Log) check(p *Problems) {
	p.oneOf("log.level", l.Level, "debug", "info", "warn", "error")
	p.oneOf("log.format", l.Format, "auto", "text", "json")
	for _, one := range l.Parts {
		part, level, ok := strings.Cut(one, "=")
		if _, known := levels[strings.ToLower(strings.TrimSpace(level))]; !ok || !known || strings.TrimSpace(part) == "" {
			p.addf("log.parts", "%q is invalid: expected COMPONENT=LEVEL, such as media=debug, with the level debug, info, warn or error", one)
		}
	}
}
