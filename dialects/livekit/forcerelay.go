package livekit

import (
	"slices"
	"sync"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// maxForcedRelays is the number of participants that forcedRelays stores; the oldest is evicted.
const maxForcedRelays = 256

// forcedRelays lists the participants that have simulated a network which only TURN can cross. Their next join at this
// node is told to use only relay candidates.
type forcedRelays struct {
	mu  sync.Mutex
	ids []bridge.ParticipantID
}

func (f *forcedRelays) add(id bridge.ParticipantID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Contains(f.ids, id) {
		f.ids = append(f.ids[max(0, len(f.ids)+1-maxForcedRelays):], id)
	}
}

// takeConfiguration removes a participant from the list and returns its client configuration, or nil if it is not
// listed.
func (f *forcedRelays) takeConfiguration(id bridge.ParticipantID) *livekit.ClientConfiguration {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.Index(f.ids, id)
	if i < 0 {
		return nil
	}
	f.ids = slices.Delete(f.ids, i, i+1)
	return &livekit.ClientConfiguration{ForceRelay: livekit.ClientConfigSetting_ENABLED}
}

// simulateCandidateProtocol handles the scenario switch_candidate_protocol. The client then reconnects by itself.
func (t *membership) simulateCandidateProtocol(p livekit.CandidateProtocol) error {
	if p != livekit.CandidateProtocol_TLS {
		return t.reportFailure(bridge.Errorf(bridge.NotSupported, "only the candidate protocol TLS can be simulated"))
	}
	t.s.d.forcedRelays.add(t.self.ID)
	return nil
}
