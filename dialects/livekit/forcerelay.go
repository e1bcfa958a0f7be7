package livekit

import (
	"slices"
	"sync/atomic"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// maxForcedRelays is the number of participants that forcedRelays stores; the oldest is evicted.
const maxForcedRelays = 256

// forcedRelays lists the participants that have simulated a network which only TURN can cross. Their next join at this
// node is told to use only relay candidates.
type forcedRelays struct {
	ids atomic.Pointer[[]bridge.ParticipantID] // immutable
}

// set adds or removes a participant, and reports whether it was listed.
func (f *forcedRelays) set(id bridge.ParticipantID, listed bool) (was bool) {
	for {
		old := f.ids.Load()
		var ids []bridge.ParticipantID
		if old != nil {
			ids = *old
		}
		if was = slices.Contains(ids, id); was == listed {
			return was
		}
		ids = slices.DeleteFunc(slices.Clone(ids), func(other bridge.ParticipantID) bool { return other == id })
		if listed {
			ids = append(ids[max(0, len(ids)+1-maxForcedRelays):], id)
		}
		if f.ids.CompareAndSwap(old, &ids) {
			return was
		}
	}
}

// takeConfiguration removes a participant from the list and returns its client configuration, or nil if it is not
// listed.
func (f *forcedRelays) takeConfiguration(id bridge.ParticipantID) *livekit.ClientConfiguration {
	if !f.set(id, false) {
		return nil
	}
	return &livekit.ClientConfiguration{ForceRelay: livekit.ClientConfigSetting_ENABLED}
}

// simulateCandidateProtocol handles the scenario switch_candidate_protocol. The client then reconnects by itself.
func (ms *membership) simulateCandidateProtocol(p livekit.CandidateProtocol) error {
	if p != livekit.CandidateProtocol_TLS {
		return ms.handler.reportFailure(bridge.Errorf(bridge.NotSupported, "only the candidate protocol TLS can be simulated"))
	}
	ms.handler.server.forcedRelays.set(ms.self.ID, true)
	return nil
}
