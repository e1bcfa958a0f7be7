package k3k

import (
	"context"
	"encoding/json"
	"slices"

	"dragoman/bridge"
)

// docForceMute is the key of the room document that exists while microphones are disabled (DECISIONS.md 26).
const docForceMute = Name + "/force_mute"

// forceMute is the command that disables microphones, the room document, and the payload of force_mute_enabled.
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

// readForceMute decodes the room document. It returns nil if microphones are enabled.
func readForceMute(d bridge.Doc) (f *forceMute) {
	if json.Unmarshal(d.Value, &f) != nil {
		return nil
	}
	return f
}

// state accepts nil, which means that microphones are enabled.
func (f *forceMute) state() *forceMuteDoc {
	if f == nil {
		return &forceMuteDoc{Type: "disabled"}
	}
	return &forceMuteDoc{"enabled", f.Allowed}
}

func (ms *membership) enableForceMute(ctx context.Context, q forceMute) error {
	if !ms.me.info().Can.Has(bridge.MutingOthers) {
		return refuse(permissionError)
	}
	q.By = ms.me.info().ID
	return ms.putDoc(ctx, docForceMute, q, bridge.AnyVersion)
}

func (ms *membership) disableForceMute(ctx context.Context, _ noFields) error {
	if !ms.me.info().Can.Has(bridge.MutingOthers) {
		return refuse(permissionError)
	}
	return ms.session.Do(ctx, bridge.PutDoc{Key: docForceMute, IfVersion: bridge.AnyVersion})
}

func (ms *membership) onForceMuteChanged(ctx context.Context, e bridge.DocChanged) error {
	ms.forceMute = readForceMute(e.Doc)
	if ms.forceMute == nil {
		return ms.handler.sendSince(sinceForceMute, nsMedia, "force_mute_disabled", issuedBy{e.By})
	}
	ms.enforceMute(ctx, ms.members.Values()...)
	return ms.handler.sendSince(sinceForceMute, nsMedia, "force_mute_enabled", ms.forceMute)
}

// enforcesMute reports whether this connection mutes the others: it has disabled the microphones, or stands in for
// the moderator who has.
func (ms *membership) enforcesMute() bool {
	if ms.forceMute == nil || !ms.me.info().Can.Has(bridge.MutingOthers) || !ms.handler.frontend.mayHave(sinceForceMute) {
		return false
	}
	issuer := ms.members.Get(ms.forceMute.By)
	return issuer == nil || !issuer.info().Can.Has(bridge.MutingOthers)
}

// enforceMute mutes those of the members whose microphone is on although it is disabled.
func (ms *membership) enforceMute(ctx context.Context, members ...*member) {
	if !ms.enforcesMute() {
		return
	}
	isAudible := func(p bridge.Publication) bool { return p.Source == bridge.Camera && p.Audio == bridge.Live }
	for _, m := range members {
		if slices.Contains(ms.forceMute.Allowed, m.info().ID) || !slices.ContainsFunc(m.streams, isAudible) {
			continue
		}
		if err := ms.mute(ctx, m, true); bridge.IgnoreGone(err) != nil {
			ms.log().Info("could not mute a disabled microphone", "err", err)
		}
	}
}
