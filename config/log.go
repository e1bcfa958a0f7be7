package config

import (
	"fmt"
	"log/slog"
	"slices"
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

// warnOfUnknownLogParts only warns, so that a misspelled component does not keep an upgraded node from starting.
func (l *Loaded) warnOfUnknownLogParts() {
	known := append(sectionNames(l.sections), "admin", "cluster", "mail", "media", "recorder", "sip", "store", "traces", "turn", "webhooks", "whip")
	for _, one := range l.Log.Parts {
		part, _, _ := strings.Cut(one, "=")
		if part = strings.TrimSpace(part); !slices.Contains(known, part) {
			l.Warn("log.parts", fmt.Sprintf("unknown component %q is ignored: use one of %s", part, strings.Join(known, ", ")))
		}
	}
}
