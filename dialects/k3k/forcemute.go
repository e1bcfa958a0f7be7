package k3k

import (
	"context"
	"slices"

	"dragoman/bridge"
)

// forceMute is the command that disables microphones, and the payload of force_mute_enabled.
type forceMute struct {
	Allowed []bridge.ParticipantID `json:"allow_list"`
	issuedBy
}

func (f forceMute) complete() bool { return f.Allowed != nil }

// forceMuteDoc is the value of join_success.media.force_mute.
type forceMuteDoc struct {
	Type    string                 `json:"type"`
	Allowed []bridge.ParticipantID `json:"allow_list,omitzero"`
}

// allowList never returns nil, on which the page would throw an exception.
func allowList(rule *bridge.MicrophoneRule) []bridge.ParticipantID {
	return append([]bridge.ParticipantID{}, rule.Allowed...)
}

func (ms *membership) forceMuteState() *forceMuteDoc {
	if rule := ms.room.Microphones; rule != nil {
		return &forceMuteDoc{"enabled", allowList(rule)}
	}
	return &forceMuteDoc{Type: "disabled"}
}

func (ms *membership) enableForceMute(ctx context.Context, q forceMute) error {
	if !ms.me.info().Can.Has(bridge.MutingOthers) {
		return refuse(permissionError)
	}
	return ms.session.Do(ctx, bridge.DisableMicrophones{Allowed: q.Allowed})
}

func (ms *membership) disableForceMute(ctx context.Context, _ noFields) error {
	if !ms.me.info().Can.Has(bridge.MutingOthers) {
		return refuse(permissionError)
	}
	return ms.session.Do(ctx, bridge.EnableMicrophones{})
}

// sendMicrophoneChange sends the rule if it differs from was. The page shows a notification for each message, so it
// gets none when the room only follows another participant to a new ID.
func (ms *membership) sendMicrophoneChange(was *bridge.MicrophoneRule, by bridge.ParticipantID) error {
	rule, self := ms.room.Microphones, ms.me.info().ID
	switch {
	case rule.Equal(was):
		return nil
	case rule == nil && ms.usesLiveKit():
		return ms.handler.send(nsLiveKit, "microphone_restrictions_disabled", nil)
	case rule == nil:
		return ms.handler.sendSince(sinceForceMute, nsMedia, "force_mute_disabled", issuedBy{by})
	case was != nil && by.IsZero() && slices.Contains(was.Allowed, self) == slices.Contains(rule.Allowed, self):
		return nil
	case ms.usesLiveKit():
		return ms.handler.send(nsLiveKit, "microphone_restrictions_enabled", restrictions{Allowed: allowList(rule)})
	}
	return ms.handler.sendSince(sinceForceMute, nsMedia, "force_mute_enabled", forceMute{allowList(rule), issuedBy{rule.By}})
}

// muteDisabledMicrophone sends request_mute to a client that has a disabled or force-muted microphone on, and may not know the rule.
func (ms *membership) muteDisabledMicrophone() error {
	p, rule := ms.publications[camera], ms.room.Microphones
	isAudible := p != nil && p.audioOn
	if isAudible && ms.notices.IsMicrophoneForced() {
		return ms.sendMuteRequest(muteDoc{Force: true})
	}
	isDisabled := rule != nil && ms.notices.IsMicrophoneDisabled()
	if !isAudible || !isDisabled || !ms.handler.frontend.mayLack(sinceForceMute) {
		return nil
	}
	return ms.sendMuteRequest(muteDoc{Issuer: rule.By, Force: true})
}
