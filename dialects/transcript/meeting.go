package transcript

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
)

// Meeting is the "dialect" in the header of a transcript whose clients use any dialects.
const Meeting = "meeting"

// RoomVariable is the variable that holds the name of a meeting's room.
const RoomVariable = "room"

// ScreenSuffix follows a client's name in "sees" to denote its screen.
const ScreenSuffix = "/screen"

// Room describes a room that existed before its meeting, and that a replay therefore needs.
type Room struct {
	Name      string          `json:"name"`
	Settings  json.RawMessage `json:"settings"`            // as in the admin API
	Passwords []string        `json:"passwords,omitempty"` // the roles that have one
	Requires  string          `json:"requires,omitempty"`  // "invitation" or "account"

	// Hosted is HostedMeeting or HostedRoom if a user has created the room on the lobby's home page.
	Hosted      string `json:"hosted,omitempty"`
	OpenAddress bool   `json:"open_address,omitempty"` // guests who have only the address do not wait
}

// The values of Room.Hosted.
const (
	HostedMeeting = "meeting"
	HostedRoom    = "room"
)

// SessionCookie is the cookie of a user who has signed in to the lobby. With HTTPS, its name has a prefix.
const SessionCookie = "dragoman-session"

// The kinds of credential.
const (
	PasswordCredential   = "password"
	LinkCredential       = "link"
	InvitationCredential = "invitation"
	AddressCredential    = "address" // the permanent invitation of a host's room
	LoginCredential      = "login"
)

// A Credential is a secret that the server must know.
type Credential struct {
	Variable string `json:"variable"`
	Kind     string `json:"kind"`
	Role     string `json:"role,omitempty"`
	UsedBy   string `json:"used_by"`           // for the reader
	Account  string `json:"account,omitempty"` // the name of a login
	Owner    bool   `json:"owner,omitempty"`   // the account owns the room
}

// ParticipantStem and a number form the second name of each variable in Script.ParticipantVariables.
const ParticipantStem = "participant"

// ParticipantVariables returns the variables that hold the names of a tapped meeting's participants, in the order of
// their first connections. They precede the first action.
func (s *Script) ParticipantVariables() (names []string) {
	for i := 0; s.Dialect == Meeting && i < len(s.Steps) && s.Steps[i].As != ""; i++ {
		step := &s.Steps[i]
		if step.Do == "let" && step.T != 0 && (!IsNumbered(step.As) || StemOf(step.As) == ParticipantStem) {
			names = append(names, step.As)
		}
	}
	return names
}

// ResolveAliases returns a copy of the values that a user has set, in which participant1, participant2 and so on also
// set the variables that are named after those participants.
func (s *Script) ResolveAliases(values map[string]string) map[string]string {
	resolved := map[string]string{}
	for i, name := range s.ParticipantVariables() {
		if value, ok := values[fmt.Sprint(ParticipantStem, i+1)]; ok && !IsNumbered(name) {
			resolved[name] = value
		}
	}
	maps.Copy(resolved, values)
	return resolved
}

// ClientName returns the name of a participant's first connection, which must not contain the separators # and /.
func ClientName(participant string) string {
	return strings.NewReplacer("#", "", "/", "").Replace(participant)
}

// ParticipantOf returns the name of the participant whose connection is who: "Anna" for "Anna#2".
func ParticipantOf(who string) string {
	name, _, _ := strings.Cut(who, "#")
	return name
}

// PeerID returns the session ID of an SDP, which never changes for a peer connection (RFC 8829).
func PeerID(sdp string) string {
	for line := range strings.Lines(Unescape(sdp)) {
		if origin, ok := strings.CutPrefix(line, "o="); ok && len(strings.Fields(origin)) > 1 {
			return strings.Fields(origin)[1]
		}
	}
	return sdp
}
