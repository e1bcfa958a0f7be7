package bridge

import (
	"crypto/sha256"
	"crypto/subtle"
)

// admissionRules holds a room's conditions for joining. It is copied out of the room loop so that slow checks run
// in the joining client's goroutine.
type admissionRules struct {
	secrets     map[Role]Secret
	defaultRole Role   // role of clients that give no secret
	invited     bool   // an invitation is required
	users       bool   // an account is required
	version     uint64 // detects a change of the secrets during the check
}

// admission is the result of checking a join request against the admissionRules.
type admission struct {
	role            Role
	moderatorSecret bool // gave the moderator secret, or has a moderator link; bypasses the lock
	namedModerator  bool // the gate granted the moderator role
	trusted         bool // an internal service
	password        Role // the role whose password the client gave; NoRole: none
}

// isVerified reports whether the client is an internal service, or a moderator by secret or by grant. A client
// that is a moderator only because the room has no moderator secret is not verified.
func (a admission) isVerified() bool {
	return a.trusted || a.role == Moderator && (a.moderatorSecret || a.namedModerator)
}

// isProven reports whether a member starts as a proven moderator. A service that acts for a user does not.
func (a admission) isProven(m *member, room Spec) bool {
	if a.trusted {
		return a.role == Moderator && m.User == ""
	}
	byGuest := room.realm() == GuestRealm || room.realm() == UnknownRealm && room.Public()
	return a.isVerified() && (a.namedModerator || !byGuest)
}

// EqualSecrets compares plain-text secrets in constant time, regardless of their lengths.
func EqualSecrets(stored, given Secret) bool {
	a, b := sha256.Sum256([]byte(stored)), sha256.Sum256([]byte(given))
	return subtle.ConstantTimeCompare(a[:], b[:]) == 1
}

// roleBySecret implements dialects/ahoy/PROTOCOL.md 4.3 for all dialects. Let M, S and L be the moderator, speaker
// and listener secrets.
//
// A client that gives one of them gets that role; they are compared in this order. A wrong secret is refused if
// the room has any secret. A client that gives none is a listener if only S of S and L is set, and is refused if
// both are. If S is not set, the client gets the room's default role, or else is a speaker.
//
// If M is not set, speakers become moderators, unless the default role is lower than moderator.
func roleBySecret(d admissionRules, given Secret, check func(stored, given Secret) bool) (admission, error) {
	moderators, speakers, listeners := d.secrets[Moderator], d.secrets[Speaker], d.secrets[Listener]
	speaker := Speaker
	if moderators == "" && (d.defaultRole == NoRole || d.defaultRole == Moderator) {
		speaker = Moderator
	}
	if given != "" {
		ways := [...]struct {
			secret Secret
			pass   admission
		}{
			{moderators, admission{role: Moderator, moderatorSecret: true, password: Moderator}},
			{speakers, admission{role: speaker, password: Speaker}},
			{listeners, admission{role: Listener, password: Listener}},
		}
		secured := false
		for _, w := range ways {
			if w.secret != "" && check(w.secret, given) {
				return w.pass, nil
			}
			secured = secured || w.secret != ""
		}
		if secured {
			return admission{}, Errorf(WrongSecret, "the password is wrong").WithReason("refusal.wrongPassword")
		}
	}
	switch {
	case speakers == "" && d.defaultRole != NoRole:
		return admission{role: d.defaultRole}, nil
	case speakers == "":
		return admission{role: speaker}, nil
	case listeners == "":
		return admission{role: Listener}, nil
	}
	return admission{}, Errorf(Unauthenticated, "the room needs a password").WithReason("refusal.needsPassword")
}

// RoleWithoutPassword returns the role that the room's passwords leave to a client that gives none, or NoRole.
func (i Info) RoleWithoutPassword() Role {
	d := admissionRules{secrets: map[Role]Secret{}, defaultRole: i.Default}
	for role, set := range i.Secured {
		if set {
			d.secrets[role] = "set"
		}
	}
	a, _ := roleBySecret(d, "", EqualSecrets) // a refusal has NoRole
	return a.role
}

// isTrustedService reports whether the request comes from an internal service: a hidden participant with a granted
// role. No dialect grants that to a client. The service gets its role regardless of the room's secrets, bans and
// lock.
func (req JoinRequest) isTrustedService() bool {
	return req.Kind.Hidden() && req.Grant.Role != NoRole && !req.Grant.ReplacesPassword()
}

// hasGrantedRole reports whether a federated server or the operator has granted the client a role.
func (req JoinRequest) hasGrantedRole() bool {
	return (req.Kind == Federated || req.Grant.ReplacesPassword()) && req.Grant.Role != NoRole
}

// checkAdmission checks a join request against the room's rules. Two kinds of participant need no secret: those
// with a role granted by a federated server (no dialect gives that kind to a client), and those authorized by the
// operator. Bans, the lock and the waiting room still apply to them.
func checkAdmission(d admissionRules, req JoinRequest, check func(stored, given Secret) bool) (admission, error) {
	if req.isTrustedService() || req.Again {
		return admission{role: req.Grant.Role, trusted: true}, nil
	}
	if req.hasGrantedRole() {
		return admission{role: req.Grant.Role, namedModerator: req.Grant.Role == Moderator, moderatorSecret: req.Grant.PassesLock()}, nil
	}
	named := req.Grant.Role == Moderator && d.secrets[Moderator] == ""
	if named {
		d.defaultRole = Moderator
	}
	a, err := roleBySecret(d, req.Secret, check)
	switch {
	case err != nil:
		return admission{}, err
	case d.invited && !req.Grant.Invites() && !a.moderatorSecret:
		return admission{}, errUninvited(req.Secret)
	case d.users && req.EntitledUser() == "" && !a.moderatorSecret:
		return admission{}, Errorf(Unauthenticated, "the room requires an account: log in, or enter the moderator password").
			WithReason("refusal.needsAccount")
	case req.Grant.Role != NoRole:
		a.role = min(a.role, req.Grant.Role)
	}
	a.namedModerator = named
	return a, nil
}

// errUninvited returns the error for a client without a valid invitation. It uses the codes of password errors, so
// that dialects prompt for the invitation code as they do for a password.
func errUninvited(given Secret) error {
	if given == "" {
		return Errorf(Unauthenticated, "the room requires an invitation: enter the invitation code as the password").WithReason("refusal.needsInvitation")
	}
	return Errorf(WrongSecret, "the invitation code is invalid for this room or has expired").WithReason("refusal.linkExpired")
}
