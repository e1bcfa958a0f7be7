package bridge

import (
	"cmp"
	"maps"
	"strings"
)

// A Realm is the party that a room belongs to. It distinguishes rooms that have the same name at different times.
// Besides the constants and UserRealm, the creator of a Spec can use any other text, such as the name of its dialect.
type Realm string

// The fixed realms.
const (
	OperatorRealm Realm = "operator" // the configuration and the admin API
	GuestRealm    Realm = "guest"    // all clients without an account
	TokenRealm    Realm = "livekit"  // the holders of LiveKit API keys, and the names that room codes reserve for them
	UnknownRealm  Realm = "unknown"  // a client's room whose checkpoint names no realm
)

const userRealmPrefix = "user:"

// UserRealm returns the realm of the rooms that a user creates by name.
func UserRealm(user UserID) Realm { return Realm(userRealmPrefix + user) }

// Accepts reports whether a room of this realm accepts a grant that was issued in another. The operator issues the
// grants that have a realm, so they are all valid in the operator's own rooms.
func (r Realm) Accepts(issuedIn Realm) bool {
	switch {
	case r == issuedIn, r == OperatorRealm, r == "", issuedIn == "":
		return true
	case issuedIn == OperatorRealm:
		return false
	}
	return r == UnknownRealm || issuedIn == UnknownRealm
}

// Known returns the realm to which a grant for a room of this realm is bound. It is empty for UnknownRealm.
func (r Realm) Known() Realm {
	if r == UnknownRealm {
		return ""
	}
	return r
}

// IsAdHoc reports whether a client has chosen the room's name and passwords, which its moderators may then change.
func (r Realm) IsAdHoc() bool {
	return r == GuestRealm || r == UnknownRealm || strings.HasPrefix(string(r), userRealmPrefix)
}

// IsAccount reports whether an account has stored the room. The server generates the names of such rooms.
func (r Realm) IsAccount() bool { return strings.HasPrefix(string(r), "account:") }

// realm returns Spec.Realm, or the default for a spec without one.
func (s Spec) realm() Realm {
	if s.Creator.Client {
		return cmp.Or(s.Realm, UnknownRealm)
	}
	return cmp.Or(s.Realm, OperatorRealm)
}

// withRealm derives the realm of a new room from its creator, unless the spec names one.
func (s Spec) withRealm() Spec {
	switch {
	case s.Realm != "", s.Keep, s.Invited, s.Creator == Creator{}:
		s.Realm = s.realm()
	case s.Creator.User != "":
		s.Realm = UserRealm(s.Creator.User)
	default:
		s.Realm = GuestRealm
	}
	return s
}

// defineSecrets makes the current secrets those of the room's definition, if the room has one.
func (s *Spec) defineSecrets() {
	if !s.realm().IsAdHoc() {
		s.DefinedSecrets = map[Role]Secret{Moderator: ""} // never empty, because an empty map is decoded as nil
		maps.Copy(s.DefinedSecrets, s.Secrets)
	}
}

// withDefinedSecrets completes the secrets that a participant sets with those of the room's definition. Only a proven
// moderator may override those, and no participant can remove them.
func (s *Spec) withDefinedSecrets(m *member, secrets map[Role]Secret) (map[Role]Secret, error) {
	all := map[Role]Secret{}
	for role, secret := range s.DefinedSecrets {
		if secret != "" {
			all[role] = secret
		}
	}
	if len(all) > 0 && !m.Proven {
		return nil, ErrUnproven("change this room's password")
	}
	maps.Copy(all, secrets)
	return all, nil
}

// ErrUnproven returns the error for a moderator who is not proven, and tries an action that requires it.
func ErrUnproven(action string) error {
	return Errorf(Forbidden, "cannot %s: that requires an account, a link, a token or a password that makes you a moderator of "+
		"this room; creating a room by name is not enough", action).WithReason("refusal.unproven")
}

// Proven reports whether the session's participant is a proven moderator of its meeting; see Participant.Proven.
func (s *Session) Proven() bool { return s.state.route.self.Proven }
