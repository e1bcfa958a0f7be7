// Package quiet disables the logging of LiveKit's SDK, which would log tokens.
package quiet

import (
	"sync"

	"github.com/livekit/protocol/logger"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"go.uber.org/zap"
)

// SDK disables the SDK's global logger, which its transports use regardless of a connection's logger. It sets a
// package variable of the SDK, so it must be called before any SDK code runs. Later calls do nothing.
func SDK() { once() }

var once = sync.OnceFunc(func() { lksdk.SetLogger(Logger()) })

// Logger returns a logger that discards messages without formatting them. The SDK's own discard logger formats
// Pion objects while they change, which is a data race.
func Logger() logger.Logger {
	l, err := logger.FromZapLogger(zap.NewNop(), &logger.Config{Level: "fatal"})
	if err != nil { // unreachable: the level is valid
		return logger.GetDiscardLogger()
	}
	return l
}
