// Package api holds the ids, grants, errors and conversions that the packages of the LiveKit dialect share.
package api

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// Name is the name of the dialect.
const Name = "livekit"

// ServerInfo describes this server. Clients infer its features from the version, and some crash their process unless
// it is three numbers (PROTOCOL.md 5.3).
func ServerInfo() *livekit.ServerInfo { return &livekit.ServerInfo{Version: "1.13.5", Protocol: 17} }

// Participant attributes. The LiveKit federation also sets the first two on the participants that it imports.
const (
	AttrIdentity = bridge.AttrIdentity
	AttrKind     = "livekit.kind"
	AttrSession  = bridge.AttrSession
)

// MaxIdentity is the maximum size of an identity, in bytes (PROTOCOL.md 17).
const MaxIdentity = 256

// IdentityOf returns the identity by which LiveKit clients know a participant.
func IdentityOf(p bridge.Participant) string {
	if identity := p.Attrs[AttrIdentity]; identity != "" && IsNative(p) {
		return identity
	}
	return cmp.Or(p.CallerIdentity(), ForeignPrefix+p.ID.String())
}

// HasIdentity reports whether one of the identities addresses a participant. A caller also has the form of other dialects.
func HasIdentity(p bridge.Participant, identities ...string) bool {
	return slices.Contains(identities, IdentityOf(p)) || p.CallerIdentity() != "" && slices.Contains(identities, ForeignPrefix+p.ID.String())
}

// IndexOfIdentity returns the index of the participant that an identity addresses, or -1.
func IndexOfIdentity(all []bridge.Participant, identity string) int {
	return slices.IndexFunc(all, func(p bridge.Participant) bool { return HasIdentity(p, identity) })
}

// SelectIdentity returns a selection that includes the participant that an identity addresses in a room.
func SelectIdentity(room bridge.RoomID, identity string) *bridge.Selection {
	var id bridge.ParticipantID
	if text, ok := strings.CutPrefix(identity, ForeignPrefix); ok && id.UnmarshalText([]byte(text)) == nil {
		return &bridge.Selection{ID: id}
	}
	return &bridge.Selection{ID: ParticipantID(room, identity), Identity: identity}
}

// IsValidIdentity reports whether a token may have the identity.
func IsValidIdentity(s string) bool {
	return s != "" && len(s) <= MaxIdentity && utf8.ValidString(s) && !strings.HasPrefix(s, ForeignPrefix)
}

// IsNative reports whether a participant is a client of this dialect. Participants imported by the LiveKit
// federation have the same dialect name, but are not.
func IsNative(p bridge.Participant) bool { return p.Dialect == Name && p.Kind != bridge.Federated }

// KindOf returns a participant's LiveKit kind from AttrKind, which the LiveKit federation also sets.
func KindOf(p bridge.Participant) livekit.ParticipantInfo_Kind {
	if p.Kind == bridge.Phone {
		return livekit.ParticipantInfo_SIP
	}
	return livekit.ParticipantInfo_Kind(livekit.ParticipantInfo_Kind_value[strings.ToUpper(cmp.Or(p.Attrs[AttrKind], "standard"))])
}

// AllParticipants returns a room's participants, the hidden ones last.
func AllParticipants(at bridge.Snapshot) []bridge.Participant {
	return slices.Concat(at.Participants, at.Hidden)
}

// UnixNano returns 0 for the zero time.
func UnixNano(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}
