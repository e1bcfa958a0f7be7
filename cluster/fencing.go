package cluster

import (
	"sync"
	"time"

	"dragoman/bridge"
)

// syncLoop makes this node's rooms merge the decisions that other owners have stored, every second heartbeat.
func (h *Host) syncLoop() {
	var cursor int64
	for bridge.Sleep(h.ctx, 2*h.cfg.Beat) {
		var err error
		if cursor, err = h.local.SyncRooms(h.ctx, cursor); err != nil {
			h.log.Debug("could not check the store for changes of running rooms", "err", err)
		}
	}
}

// hangDetector notices that this process has not run for long enough that its rooms may have failed over.
type hangDetector struct {
	mu      sync.Mutex
	ran     time.Time
	resumed time.Time
}

// lastResumed returns the end of the latest hang. It must be called at least once in each heartbeat interval.
func (d *hangDetector) lastResumed(beat time.Duration) time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if !d.ran.IsZero() && now.Sub(d.ran) > 2*beat {
		d.resumed = now
	}
	d.ran = now
	return d.resumed
}

// mayBeOutdated reports whether a request is a decision that may have waited in a socket while this process hung. Another
// owner may have applied it long ago, and applying it again would override later decisions.
func (es *edgeStream) mayBeOutdated(request any) bool {
	switch request.(type) {
	case bridge.Lock, bridge.Kick, bridge.LiftBans, bridge.CloseRoom, bridge.SetConsent, bridge.Mute, bridge.SetRole, bridge.Permit,
		bridge.RequestCaptions, bridge.StopAgents, bridge.ChangeSecrets, bridge.LimitScreens, bridge.StopCamera,
		bridge.Amend, bridge.Admit, bridge.SendToWaiting, bridge.SetSecrets, bridge.SetWaitingRoom, bridge.OpenAddress, bridge.Configure,
		bridge.DisableMicrophones, bridge.EnableMicrophones, bridge.Debrief, bridge.ShareChat, bridge.ClearChat,
		bridge.StartPoll, bridge.Vote, bridge.StopPoll, bridge.StartTimer, bridge.StopTimer, bridge.Record, bridge.StopStreams,
		bridge.AllowChat, bridge.AllowHands, bridge.SetMax, bridge.Describe, bridge.Say: // a Say can give consent
		resumed := es.host.hangs.lastResumed(es.host.cfg.Beat)
		return resumed.After(es.opened) && time.Since(resumed) < commandTimeout
	}
	return false
}
