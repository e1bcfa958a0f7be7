package bridge

import (
	"crypto/sha256"
	"time"
)

// GrantID identifies a grant on all nodes. It is no secret: it appears in lists and logs.
type GrantID string

// GrantKind is the kind of credential from which a grant derives. Its values are stored and must not change.
type GrantKind string

// The kinds of grant. With the first three, the room's passwords decide the role. The others replace the room's
// passwords, invitations and accounts. Bans, the lock, the waiting room and the maximum apply to all.
const (
	GrantNone       GrantKind = ""           // the client knows the room's name
	GrantPassword   GrantKind = "password"   // set by the room, when it accepts JoinRequest.Secret
	GrantInvitation GrantKind = "invitation" // a code, or a place on the list of invitees; see Spec.Invited
	GrantLink       GrantKind = "link"       // a moderator link also passes the lock
	GrantToken      GrantKind = "token"      // signed by an application
	GrantPIN        GrantKind = "pin"        // for dial-in
	GrantCallRule   GrantKind = "call_rule"  // a SIP dispatch rule
	GrantStreamKey  GrantKind = "stream_key" // for WHIP or WHEP
	GrantIngress    GrantKind = "ingress"    // a stream key that an application has created
	GrantServer     GrantKind = "server"     // the server places the client in the room, as in a move
)

// A Grant is the reason why a client may be in a room. Every credential yields one, and every session has one. The
// room trusts a grant, so only the code that has verified the credential may create it. It contains no secret. The JSON
// form is the stored form.
type Grant struct {
	ID     GrantID   `json:"id,omitempty"` // the same for each use of the credential; empty: not revocable on its own
	Kind   GrantKind `json:"kind,omitempty"`
	Holder string    `json:"holder,omitempty"` // the person or device that it was issued to, for display; may be empty
	// Issuer identifies the key, account or grant that has issued this one. Revoking the issuer revokes the grant.
	Issuer string    `json:"issuer,omitempty"`
	Issued time.Time `json:"issued,omitzero"`
	// Expires is when the grant stops admitting new persons; zero means never. A person who has joined with it can
	// return until the meeting ends.
	Expires time.Time `json:"expires,omitzero"`

	// Room, Realm and Private restrict the rooms for which the grant is valid. Zero values do not restrict it.
	Room    RoomID `json:"room,omitempty"`
	Realm   Realm  `json:"realm,omitempty"`   // of the room for which it was issued; see Realm.Accepts
	Private bool   `json:"private,omitempty"` // not valid in a public room; see Spec.Public

	// Role is the client's initial role if the grant ReplacesPassword. Otherwise it is the highest role, and NoRole
	// leaves the decision to the room.
	Role    Role        `json:"role,omitempty"`
	Add     Permissions `json:"add,omitempty"`     // in addition to those of any role
	Without Permissions `json:"without,omitempty"` // withheld initially; they can be granted later

	// ServerSecret reports that JoinRequest.Secret comes from the server, or that the dialect has verified it. It is no
	// guess, so the login rate limit neither refuses nor counts it.
	ServerSecret bool `json:"-"`
	// Invitee is the InvitedGuest of the holder's personal link. It is empty if the credential is meant for several persons.
	Invitee UserID `json:"invitee,omitempty"`
	// Waits makes the holder wait for a moderator in a room with Spec.Invited, even if its waiting room is off.
	// Info.OpenAddress overrides it.
	Waits bool `json:"waits,omitempty"`
	// Owner marks the holder as the room's owner. A meeting's organizer can have another account than its creator.
	Owner bool `json:"owner,omitempty"`

	// Dispatch is the key of the document that holds the request for which the server has dispatched this agent. The agent
	// passes the waiting room and the lock, can join a breakout group's room, and is listed in Info.Agents.
	Dispatch string `json:"-"`
	Captions bool   `json:"-"` // with Dispatch: it is the operator's caption agent
}

// IssuerSeparator separates the parts of a Grant.Issuer that names several issuers. Revoking any of them revokes the grant.
const IssuerSeparator = " + "

// AccountIssuer returns the Grant.Issuer of the grants that a user issues. Revoking the user's logins revokes them.
func AccountIssuer(user UserID) string { return "account:" + AccountUUID(user).String() }

// AccountUUID returns the id of a user's account, a version 8 UUID (RFC 9562).
func AccountUUID(user UserID) (id UUID) {
	sum := sha256.Sum256([]byte("account " + user))
	copy(id[:], sum[:])
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return id
}

const inviteePrefix = "guest:"

// InvitedGuest returns the user under which the guest of a personal invitation joins with another credential, such as a
// personal PIN. A ban of the guest applies to that user. It is empty for other kinds of grant.
func (g Grant) InvitedGuest() UserID {
	if g.Kind != GrantInvitation || g.ID == "" {
		return ""
	}
	return UserID(inviteePrefix + g.ID)
}

// KeyIssuer returns the Grant.Issuer of the grants that a LiveKit API key issues.
func KeyIssuer(name string) string { return "api_key:" + name }

// ReplacesPassword reports whether the grant admits without a password, an invitation or an account.
func (g Grant) ReplacesPassword() bool {
	return g.Kind != GrantNone && g.Kind != GrantPassword && g.Kind != GrantInvitation
}

// Invites reports whether the grant admits to a room with Spec.Invited.
func (g Grant) Invites() bool { return g.Kind == GrantInvitation || g.ReplacesPassword() }

// PassesLock reports whether the grant admits to a locked room, as the moderator password does.
func (g Grant) PassesLock() bool { return g.Kind == GrantLink && g.Role == Moderator }

// Expired reports whether the grant has reached Expires.
func (g Grant) Expired() bool { return !g.Expires.IsZero() && !time.Now().Before(g.Expires) }

// PasswordGrantID returns the id of the grant that the password for a role yields. It is the same in all rooms.
func PasswordGrantID(role Role) GrantID { return GrantID("password-" + RoleNames()[role]) }

// CheckRoom returns Forbidden if the grant was issued for another room, or for another party's room of the same name.
func (g Grant) CheckRoom(room Info) error {
	switch {
	case g.Private && room.Public:
		return ErrPublic()
	case g.Room != "" && g.Room != room.ID, !room.Realm.Accepts(g.Realm):
		return Errorf(Forbidden, "cannot join: the credential was issued for another room of this name; ask for a new one").WithReason("refusal.linkExpired")
	}
	return nil
}

// ErrPublic returns the error for a private grant in a public room.
func ErrPublic() error {
	return Errorf(Forbidden, "cannot join: a client without a credential has created a room of this name; "+
		"use another name, or ask the operator to open or define the room")
}

// errExpired uses the code of a wrong password, so that dialects prompt for another one.
func errExpired() error {
	return Errorf(WrongSecret, "the link or invitation has expired: ask for a new one").WithReason("refusal.linkExpired")
}

// RevokedReason is the reason that a client is given when its grant is revoked.
const RevokedReason = "access revoked"

// AccessService is the dialect name of the moderating service that receives Snapshot.Present.
const AccessService = "access"

// A Presence names the grant of a client in a room.
type Presence struct {
	ID      ParticipantID
	User    UserID
	Name    string
	Dialect string
	Grant   Grant
}

func (m *member) isAccessService() bool { return m.Dialect == AccessService && m.seesHidden() }

// listPresent returns Snapshot.Present for a member.
func (t *memberTable) listPresent(m *member) (all []Presence) {
	if !m.isAccessService() {
		return nil
	}
	for _, o := range t.order {
		if !o.Kind.Hidden() || o.isHiddenClient() {
			p := Presence{ID: o.ID, User: o.User, Name: o.Name, Dialect: o.Dialect, Grant: o.grant}
			if o.Kind == Federated {
				p.Grant.Kind = GrantServer
			}
			all = append(all, p)
		}
	}
	return all
}
