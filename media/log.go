package media

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/pion/logging"
)

// pionLog passes Pion's logs to slog, all at debug level: Pion's errors are often just a closed connection. It
// implements logging.LoggerFactory and logging.LeveledLogger.
type pionLog struct {
	log   *slog.Logger
	scope string // added when a line is written: Pion makes a dozen loggers for each connection
}

// NewLogger implements logging.LoggerFactory.
func (l pionLog) NewLogger(scope string) logging.LeveledLogger {
	return pionLog{l.log, scope}
}

func (l pionLog) write(format string, args ...any) {
	if !l.log.Enabled(context.Background(), slog.LevelDebug) {
		return
	}
	if before, _, secret := strings.Cut(format, ", remotePwd"); secret { // the ICE agent logs the password when it starts
		format, args = before, args[:min(len(args), strings.Count(before, "%"))]
	}
	if len(args) > 0 {
		format = fmt.Sprintf(format, args...)
	}
	l.log.Debug(format, "pion", l.scope)
}

// Trace discards the message, because Pion traces every packet.
func (l pionLog) Trace(string) {}

// Tracef discards the message.
func (l pionLog) Tracef(string, ...any) {}

// Debug logs at debug level.
func (l pionLog) Debug(s string) { l.write(s) }

// Debugf logs at debug level.
func (l pionLog) Debugf(s string, a ...any) { l.write(s, a...) }

// Info logs at debug level.
func (l pionLog) Info(s string) { l.write(s) }

// Infof logs at debug level.
func (l pionLog) Infof(s string, a ...any) { l.write(s, a...) }

// Warn logs at debug level.
func (l pionLog) Warn(s string) { l.write(s) }

// Warnf logs at debug level.
func (l pionLog) Warnf(s string, a ...any) { l.write(s, a...) }

// Error logs at debug level.
func (l pionLog) Error(s string) { l.write(s) }

// Errorf logs at debug level.
func (l pionLog) Errorf(s string, a ...any) { l.write(s, a...) }
