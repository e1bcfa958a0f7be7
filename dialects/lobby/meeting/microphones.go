package meeting

import (
	"context"
	"slices"

	"dragoman/bridge"
)

// microphonesDoc describes disabled microphones.
type microphonesDoc struct {
	Own     bool                   `json:"own"` // the client's microphone is disabled
	Allowed []bridge.ParticipantID `json:"allowed"`
}

func (ms *membership) microphonesDoc() *microphonesDoc {
	rule := ms.room.Microphones
	if rule == nil {
		return nil
	}
	return &microphonesDoc{rule.Disables(ms.self), listExempt(rule)}
}

// listExempt returns a new list of the participants that a rule names, including its author.
func listExempt(rule *bridge.MicrophoneRule) []bridge.ParticipantID {
	all := append([]bridge.ParticipantID{}, rule.Allowed...)
	if rule.By.IsZero() || slices.Contains(all, rule.By) {
		return all
	}
	return append(all, rule.By)
}

func microphonesCommand(q request) bridge.Command {
	if q.On {
		return bridge.DisableMicrophones{}
	}
	return bridge.EnableMicrophones{}
}

// setExempt changes whether one participant may speak while microphones are disabled.
func (ms *membership) setExempt(ctx context.Context, target bridge.ParticipantID, exempt bool) error {
	if ms.room.Microphones == nil {
		return bridge.Errorf(bridge.BadRequest, "the microphones are not disabled").WithReason("refusal.microphonesEnabled")
	}
	allowed := slices.DeleteFunc(listExempt(ms.room.Microphones), func(id bridge.ParticipantID) bool { return id == target || id == ms.self.ID })
	if exempt {
		allowed = append(allowed, target)
	}
	return ms.session.Do(ctx, bridge.DisableMicrophones{Allowed: allowed})
}

func (ms *membership) endSpeaking(ctx context.Context, q request) error {
	return ms.setExempt(ctx, q.Target, false)
}
