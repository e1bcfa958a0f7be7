package bridge

import (
	"crypto/sha256"
	"encoding/base64"
	"time"
)

const (
	// maxAbsent is the number of attendances that a room stores for participants who have left.
	maxAbsent = 2000
	// freeAnswers is how often a member can change its consent before further changes wait for arrivalDelay too.
	freeAnswers = 8
	// arrivalDelay is how long arrivals are collected before the attendances are replicated and stored, so that a burst
	// of joins does not send the whole list once for each.
	arrivalDelay = time.Second
)

// An Attendance is a person's state for a whole meeting. It outlasts the person's connections, a failover and a restart.
//
// A room holds one for each member and for each participant who has left. A joining member inherits from those of the
// same person, and a change applies to all of them. The person's breakout group is that of Visitor.ID in
// Breakouts.Assigned. The JSON form is the stored form.
type Attendance struct {
	Visitor Visitor `json:"visitor"`
	Key     string  `json:"key,omitempty"`    // the hash of JoinRequest.Key
	Shared  bool    `json:"shared,omitempty"` // different persons have the same Visitor.User, or address and name
	Grant   GrantID `json:"grant,omitempty"`  // under which the person has the privileges; empty for a name or password

	Admitted bool        `json:"admitted,omitempty"` // see isAdmitted
	Base     Role        `json:"base,omitempty"`     // the role that the credential gave
	Role     Role        `json:"role,omitempty"`     // the role that a moderator has assigned; NoRole: none
	Proven   bool        `json:"proven,omitempty"`   // see Participant.Proven; applies while the person is a moderator
	Added    Permissions `json:"added,omitempty"`    // by a moderator
	Removed  Permissions `json:"removed,omitempty"`  // by a moderator
	Mutes    uint8       `json:"mutes,omitempty"`    // the force-muted tracks, as in Participant.ForcedMutes
	Consent  Consent     `json:"consent,omitempty"`

	Decided PersonalDecisions `json:"decided,omitzero"`

	Invitee      UserID   `json:"invitee,omitempty"`       // see Grant.Invitee
	TemporaryKey bool     `json:"temporary_key,omitempty"` // see JoinRequest.TemporaryKey
	BanCheck     BanCheck `json:"ban_check,omitempty"`
	Absence      Absence  `json:"absence,omitzero"`

	Kind Kind   `json:"kind,omitempty"`
	Name string `json:"name,omitempty"` // that a moderator has given in place of Visitor.Name; may be empty

	Chat      ChatLimit `json:"chat,omitzero"`
	ReadUntil Stamp     `json:"read_until,omitempty"` // when the person last left a room with Spec.HidesEarlierChat

	Voter ParticipantID `json:"voter,omitzero"` // the person's first participant, which identifies its Ballot; zero: Visitor.ID

	CaptionsInChat bool `json:"captions_in_chat,omitempty"` // see "/captions on"

	Origin ParticipantID `json:"origin,omitzero"` // the first participant whose privileges this one has; zero: Visitor.ID

	Stay Stay `json:"stay,omitzero"`

	// Exclusive is set when another connection of the person is removed. Only this client then has the privileges,
	// until the person is admitted or promoted again.
	Exclusive bool `json:"exclusive,omitempty"`

	AgreedStream StreamID `json:"agreed_stream,omitempty"` // see StreamStanding; Decided.Consent applies to it

	PersonID ParticipantID `json:"person_id,omitzero"` // see Participant.PersonID
}

func hashKey(room RoomID, key Secret) string {
	if key == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(string(room) + "\x00" + string(key)))
	return base64.RawStdEncoding.EncodeToString(sum[:16])
}

// isPlain reports whether the attendance holds no decision of a moderator, other than admission, and no objection.
func (a *Attendance) isPlain() bool {
	restricted := a.Mutes != 0 || a.Name != "" || a.isSentBack()
	keepsRole := a.Role == NoRole && a.Added|a.Removed == 0
	return keepsRole && !restricted && a.Consent != ConsentNo
}

func (a *Attendance) dropPrivileges(at Stamp) {
	a.Admitted, a.Grant, a.Added, a.BanCheck = false, "", 0, banKnocks
	if a.Decided.Dropped.advance(at); a.Role > a.Base {
		a.Role = NoRole
	}
}

// attends reports whether a member is a person's connection, and not a service, an observer or a player.
func (m *member) attends() bool {
	return !m.Kind.Hidden() || m.grant.ReplacesPassword() && m.User != "" && !m.isPlayer()
}

func (m *member) setGrant(g Grant) {
	m.grant = g
	m.attendance.setGrant(m.Kind, m.User, g)
}

func (a *Attendance) setGrant(kind Kind, user UserID, g Grant) {
	a.Kind, a.Invitee = kind, g.Invitee
	isCaller := kind == Phone && (user == "" || g.Kind == GrantPIN || g.Invitee != "")
	a.Shared = isCaller || g.Kind == GrantStreamKey && g.Role == Listener // the previous release joins each player separately
	if g.Kind != GrantPassword {
		a.Grant = g.ID
	}
}

// isGuest reports whether no account has admitted the person. That includes all callers.
func (a *Attendance) isGuest() bool {
	return a.Kind == Phone || a.Kind == Guest || a.identity().account == ""
}
