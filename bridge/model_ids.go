package bridge

import (
	"crypto/rand"
	"log/slog"
	"strings"
	"unicode"
	"unicode/utf8"
	stduuid "uuid"
)

// UUID is 16 bytes that print as a UUID (RFC 9562). The id types embed it, so
// that they share its methods and cannot be mixed up.
type UUID [16]byte

// uuid lets the id types embed UUID without an exported field.
type uuid = UUID

// String returns the 36-character form, in lower case.
func (u UUID) String() string { return stduuid.UUID(u).String() }

// IsZero reports whether the id was never set.
func (u UUID) IsZero() bool { return u == UUID{} }

// Bytes returns a copy of the 16 bytes.
func (u UUID) Bytes() []byte { return u[:] }

// Array returns the 16 bytes.
func (u UUID) Array() [16]byte { return u }

// MarshalText implements encoding.TextMarshaler.
func (u UUID) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. It takes the 36-character
// form only, in either case.
func (u *UUID) UnmarshalText(text []byte) error {
	parsed, err := stduuid.Parse(string(text))
	if err != nil || len(text) != 36 {
		return Errorf(BadRequest, "invalid id: expected a UUID")
	}
	*u = UUID(parsed)
	return nil
}

// MarshalBinary implements encoding.BinaryMarshaler: the 16 bytes.
func (u UUID) MarshalBinary() ([]byte, error) { return u[:], nil }

// UnmarshalBinary implements encoding.BinaryUnmarshaler.
func (u *UUID) UnmarshalBinary(b []byte) error {
	if len(b) != len(u) {
		return Errorf(BadRequest, "invalid id: expected a UUID")
	}
	copy(u[:], b)
	return nil
}

// NewUUID returns a random UUID (version 4).
func NewUUID() UUID { return UUID(stduuid.NewV4()) }

// ParticipantID identifies one membership in one room, for as long as that membership lasts.
type ParticipantID struct{ uuid }

// PublicationID identifies one stream of one participant. The client's own node generates it.
type PublicationID struct{ uuid }

// PeerID identifies one peer connection of one session.
type PeerID struct{ uuid }

// MessageID identifies one chat message.
type MessageID struct{ uuid }

// NewParticipantID returns a random id.
func NewParticipantID() ParticipantID { return ParticipantID{NewUUID()} }

// NewPublicationID returns a random id.
func NewPublicationID() PublicationID { return PublicationID{NewUUID()} }

// NewPeerID returns a random id.
func NewPeerID() PeerID { return PeerID{NewUUID()} }

// NewMessageID returns a random id.
func NewMessageID() MessageID { return MessageID{NewUUID()} }

// ParticipantIDFrom converts 16 bytes received from the network to an id.
func ParticipantIDFrom(b []byte) (id ParticipantID, ok bool) {
	return id, copy(id.uuid[:], b) == len(b) && len(b) == len(id.uuid)
}

// PublicationIDFrom converts 16 bytes received from the network to an id.
func PublicationIDFrom(b []byte) (id PublicationID, ok bool) {
	return id, copy(id.uuid[:], b) == len(b) && len(b) == len(id.uuid)
}

// RoomID is the name of a room. Use Normalize to convert a client's input to a RoomID.
type RoomID string

// MaxRoomID is the length of the longest room id, in bytes.
const MaxRoomID = 256

// Normalize converts a room name from a client to a RoomID. It trims white space and preserves case. It returns
// BadRequest if the name is empty, is longer than MaxRoomID bytes, is not UTF-8 or contains control characters.
func Normalize(name string) (RoomID, error) {
	size := len(name)
	name = strings.TrimSpace(name)
	switch {
	case name == "":
		return "", Errorf(BadRequest, "the room name is empty").WithReason("refusal.roomName")
	case len(name) > MaxRoomID:
		return "", Errorf(BadRequest, "the room name is longer than %d bytes", MaxRoomID).WithReason("refusal.roomName")
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return "", Errorf(BadRequest, "the room name contains control characters or is not UTF-8")
	}
	if len(name) < size {
		name = strings.Clone(name) // a substring would keep the padding alive
	}
	return RoomID(name), nil
}

// Internal reports whether a dialect uses the room to connect its own connections with each other. Such a name has
// the form "<dialect>*<secret>" and never leaves this server.
func (id RoomID) Internal() bool { return strings.Contains(string(id), "*") }

// UserID identifies a user across joins. Its prefix names the authenticator ("oidc:…", "spreed:…"). It is empty
// for a guest.
type UserID string

// NodeID identifies a node of the cluster.
type NodeID string

// Secret is a password, a PIN or its hash. It is redacted when printed, encoded or logged.
type Secret string

// String hides the secret.
func (Secret) String() string { return redacted }

// GoString hides the secret from %#v.
func (Secret) GoString() string { return redacted }

// LogValue hides the secret from slog.
func (Secret) LogValue() slog.Value { return slog.StringValue(redacted) }

// MarshalText hides the secret from encoders. An empty one stays empty.
func (s Secret) MarshalText() ([]byte, error) {
	if s == "" {
		return nil, nil
	}
	return []byte(redacted), nil
}

// ResumeToken lets a client resume its session after a lost connection. It is a bearer credential, so it is
// protected like a password.
type ResumeToken string

// String hides the token.
func (ResumeToken) String() string { return redacted }

// GoString hides the token from %#v.
func (ResumeToken) GoString() string { return redacted }

// LogValue hides the token from slog.
func (ResumeToken) LogValue() slog.Value { return slog.StringValue(redacted) }

const redacted = "redacted"

func newResumeToken() ResumeToken { return ResumeToken(rand.Text() + rand.Text()) }
