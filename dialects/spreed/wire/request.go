package wire

import (
	"bytes"
	"encoding/json"
	"errors"
	"unicode/utf8"
)

// The document types. Only servers send those of the second group. Those of the third group occur only on data
// channels (PROTOCOL.md 10).
const (
	TypeSelf           = "Self"
	TypeHello          = "Hello"
	TypeOffer          = "Offer"
	TypeCandidate      = "Candidate"
	TypeAnswer         = "Answer"
	TypeUsers          = "Users"
	TypeAuthentication = "Authentication"
	TypeBye            = "Bye"
	TypeStatus         = "Status"
	TypeChat           = "Chat"
	TypeConference     = "Conference"
	TypeAlive          = "Alive"
	TypeSessions       = "Sessions"
	TypeRoom           = "Room"
	TypeLeave          = "Leave"

	TypeWelcome = "Welcome"
	TypeJoined  = "Joined"
	TypeLeft    = "Left"
	TypeError   = "Error"

	TypeTalking      = "Talking"
	TypeScreenshare  = "Screenshare"
	TypePresentation = "Presentation"
	TypeYouTubeVideo = "YouTubeVideo"
)

// Request is a message from a client (PROTOCOL.md 3.1). The document is under the key that Type names. The bodies
// of Self, Users and Leave are ignored and may be any JSON.
type Request struct {
	Type           string
	Hello          *Hello          `json:",omitempty"`
	Offer          *Offer          `json:",omitempty"`
	Candidate      *Candidate      `json:",omitempty"`
	Answer         *Answer         `json:",omitempty"`
	Authentication *Authentication `json:",omitempty"`
	Bye            *Bye            `json:",omitempty"`
	Status         *StatusUpdate   `json:",omitempty"`
	Chat           *Chat           `json:",omitempty"`
	Conference     *Conference     `json:",omitempty"`
	Alive          *Alive          `json:",omitempty"`
	Sessions       *SessionsQuery  `json:",omitempty"`
	Room           *Room           `json:",omitempty"`
	Iid            string          `json:",omitempty"`
}

var errText = errors.New("the frame is not UTF-8")

// DecodeRequest decodes a client's message. Like the original server's decoder, it matches keys
// case-insensitively, ignores unknown keys, and rejects the whole message if a known field has the wrong JSON type
// (PROTOCOL.md 9).
func DecodeRequest(data []byte) (Request, error) {
	var r Request
	if !utf8.Valid(data) {
		return r, errText // forwarding invalid UTF-8 would close the recipients' WebSockets
	}
	err := json.Unmarshal(data, &r)
	return r, err
}

// Hello is a request to join a room (PROTOCOL.md 5.2).
type Hello struct {
	Version     string `json:",omitempty"`
	Ua          string `json:",omitempty"`
	ID          string `json:"Id,omitempty"` // old clients send this instead of Name
	Name        string
	Type        string
	Credentials *Credentials `json:",omitempty"`

	SessionEvents bool `json:",omitempty"` // requests SessionEvent documents
}

// SessionEvent is Dragoman's extension for events that the protocol cannot express (PROTOCOL.md 5.2).
type SessionEvent struct{ Type, Event string }

// RoomName returns the name of the requested room.
func (h Hello) RoomName() string {
	if h.Name == "" {
		return h.ID
	}
	return h.Name
}

// Credentials holds a room's PIN.
type Credentials struct {
	PIN string
}

// Room describes a room in Welcome, in Room requests and in their replies (PROTOCOL.md 5.4). Its Type is the
// room's type, not the document's.
type Room struct {
	Type        string
	Name        string
	Credentials *Credentials
}

// Object is a JSON object that is forwarded unchanged. JSON null and a missing value decode to an empty Object.
type Object []byte

var errNoObject = errors.New("not a JSON object")

// UnmarshalJSON implements json.Unmarshaler.
func (o *Object) UnmarshalJSON(data []byte) error {
	switch {
	case bytes.Equal(data, []byte("null")):
		*o = nil
	case data[0] != '{':
		return errNoObject
	default:
		*o = bytes.Clone(data)
	}
	return nil
}

// MarshalJSON implements json.Marshaler.
func (o Object) MarshalJSON() ([]byte, error) {
	if len(o) == 0 {
		return []byte("{}"), nil
	}
	return o, nil
}

// Offer carries a session description (PROTOCOL.md 5.11).
type Offer struct {
	To    string
	Type  string
	Offer Object
}

// Answer carries the answer to an Offer (PROTOCOL.md 5.11).
type Answer struct {
	To     string
	Type   string
	Answer Object
}

// Candidate carries an ICE candidate (PROTOCOL.md 5.11).
type Candidate struct {
	To        string
	Type      string
	Candidate json.RawMessage
}

// Bye ends a call (PROTOCOL.md 5.12). Its payload is always an object, because the web client reads Reason without
// a null check.
type Bye struct {
	To   string
	Type string
	Bye  Object
}

// Description is the payload of Offer and Answer. It may have further keys.
type Description struct {
	Type       string          `json:"type"`
	SDP        string          `json:"sdp"`
	Conference string          `json:"_conference,omitempty"`
	Token      string          `json:"_token,omitempty"`
	ID         json.RawMessage `json:"_id,omitempty"` // number or string, echoed unchanged; 0 is a valid id
}

// ICE is the payload of Candidate.
type ICE struct {
	Type          string          `json:"type"`
	SDPMLineIndex *int            `json:"sdpMLineIndex,omitempty"`
	SDPMid        string          `json:"sdpMid,omitempty"`
	Candidate     string          `json:"candidate"`
	Token         string          `json:"_token,omitempty"`
	ID            json.RawMessage `json:"_id,omitempty"`
}

// Reason is the payload of Bye.
type Reason struct {
	Reason string `json:",omitempty"`
}

// Authentication binds a session to a user (PROTOCOL.md 5.9).
type Authentication struct {
	Type           string
	Authentication *Proof
}

// Proof is the payload of Authentication.
type Proof struct {
	Userid string
	Nonce  string
}

// StatusUpdate replaces the status of a session (PROTOCOL.md 5.7). The status may be any JSON value.
type StatusUpdate struct {
	Type   string
	Status json.RawMessage
}

// Conference lists the members of a conference (PROTOCOL.md 5.14).
type Conference struct {
	ID         string `json:"Id"`
	Type       string
	Conference []string
}

// Alive is a heartbeat with a timestamp in milliseconds (PROTOCOL.md 5.8).
type Alive struct {
	Type  string
	Alive uint64
}

// UnmarshalJSON also accepts the bare number that the published protocol specifies.
func (a *Alive) UnmarshalJSON(data []byte) error {
	if data[0] != '{' {
		return json.Unmarshal(data, &a.Alive)
	}
	type plain Alive
	return json.Unmarshal(data, (*plain)(a))
}

// SessionsQuery asks for sessions by a token (PROTOCOL.md 5.10).
type SessionsQuery struct {
	Type     string
	Sessions *Lookup
}

// Lookup is the token of a SessionsQuery. Type is LookupSession or
// LookupContact.
type Lookup struct {
	Token string
	Type  string
}

// The types of a Lookup.
const (
	LookupSession = "session"
	LookupContact = "contact"
)
