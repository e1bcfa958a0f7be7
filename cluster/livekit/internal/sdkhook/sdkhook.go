// Package sdkhook gives access to Pion's settings inside LiveKit's SDK, which has no option for them.
package sdkhook

import (
	"net"
	"slices"

	"github.com/livekit/protocol/livekit"
	"github.com/livekit/protocol/logger"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"
)

// Hook configures the peer connections of a room, and lets them use loopback on a host without a network. It poses as
// the room's logger, because the SDK derives a logger for each new peer connection before it uses that connection.
type Hook struct {
	logger.Logger
	Room *lksdk.Room
	// Tune, if not nil, is called for each new peer connection, while the SDK holds the lock of its peer connections.
	Tune func(livekit.SignalTarget, *webrtc.PeerConnection, *webrtc.SettingEngine)
}

// WithValues implements logger.Logger.
func (h *Hook) WithValues(keysAndValues ...any) logger.Logger {
	for _, v := range keysAndValues {
		if target, ok := v.(livekit.SignalTarget); ok {
			h.configurePeer(target)
		}
	}
	return h
}

func (h *Hook) configurePeer(target livekit.SignalTarget) {
	field := subscriber
	if target == livekit.SignalTarget_PUBLISHER {
		field = publisher
	}
	pc := field.Of(h.Room)
	settings := settingEngine.Of(pc)
	if settings == nil {
		return
	}
	if all, err := net.Interfaces(); err == nil && !slices.ContainsFunc(all, hasIPv4Candidate) {
		settings.SetIncludeLoopbackCandidate(true)
	}
	if h.Tune != nil {
		h.Tune(target, pc, settings)
	}
}

// hasIPv4Candidate reports whether Pion's defaults gather an address of the interface that can reach 127.0.0.1.
func hasIPv4Candidate(i net.Interface) bool {
	if i.Flags&net.FlagLoopback != 0 || i.Flags&net.FlagUp == 0 {
		return false
	}
	all, err := i.Addrs()
	return err == nil && slices.ContainsFunc(all, func(a net.Addr) bool {
		prefix, ok := a.(*net.IPNet)
		return ok && prefix.IP.To4() != nil
	})
}
