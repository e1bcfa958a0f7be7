package wire

import "encoding/json"

// Envelope wraps every document that a server sends (PROTOCOL.md 3.2). Empty keys are omitted.
type Envelope struct {
	Data any    `json:",omitempty"`
	From string `json:",omitempty"`
	To   string `json:",omitempty"`
	Iid  string `json:",omitempty"`
	A    string `json:",omitempty"` // attestation of From
}

// Encode encodes a document as the original server does: compact, with <, >, & and U+2028/9 escaped, and a
// trailing newline (PROTOCOL.md 2).
func Encode(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	return append(data, '\n'), err
}

// APIVersion is the version of the protocol.
const APIVersion = 1.4

// Prio is the priority that every session has.
const Prio = 100

// Self gives a client its identity, resume token and ICE servers (PROTOCOL.md 5.1).
type Self struct {
	Type       string
	ID         string `json:"Id"`
	Sid        string
	Userid     string
	Suserid    string
	Token      string
	Version    string
	ApiVersion float64 //nolint:revive // the key is spelled so
	Turn       Turn
	Stun       []string
}

// Turn holds TURN credentials. It is sent even when empty, because the web client reads it without a null check.
type Turn struct {
	Username string   `json:"username"`
	Password string   `json:"password"`
	TTL      int      `json:"ttl"` // seconds; 0 means no expiry
	URLs     []string `json:"urls"`
}

// Welcome confirms that a client has joined a room (PROTOCOL.md 5.2).
type Welcome struct {
	Type  string
	Room  Room
	Users []User
}

// Users lists the sessions in the room (PROTOCOL.md 5.5).
type Users struct {
	Type  string
	Users []User
}

// User is a session in a list. Its Type is Online, or empty in replies to
// Sessions.
type User struct {
	Type   string
	ID     string          `json:"Id"`
	Userid string          `json:",omitempty"`
	Ua     string          `json:",omitempty"`
	Rev    uint64          `json:",omitempty"`
	Prio   int             `json:",omitempty"`
	Status json.RawMessage `json:",omitempty"`
}

// Online is the Type of a User who is in the room.
const Online = "Online"

// Joined reports that a session has joined the room (PROTOCOL.md 5.6).
type Joined struct {
	Type   string
	ID     string          `json:"Id"`
	Userid string          `json:",omitempty"`
	Ua     string          `json:",omitempty"`
	Prio   int             `json:",omitempty"`
	Status json.RawMessage `json:",omitempty"`
}

// Left reports that a session has left the room (PROTOCOL.md 5.6).
type Left struct {
	Type   string
	ID     string `json:"Id"`
	Status string // Soft or Hard
}

// The values of Left.Status.
const (
	Soft = "soft" // still connected
	Hard = "hard" // disconnected
)

// Status reports a session's new status (PROTOCOL.md 5.7).
type Status struct {
	Type   string
	ID     string `json:"Id"`
	Userid string `json:",omitempty"`
	Rev    uint64
	Prio   int
	Status json.RawMessage `json:",omitempty"`
}

// Sessions answers a SessionsQuery (PROTOCOL.md 5.10).
type Sessions struct {
	Type     string
	Sessions Lookup
	Users    []User
}

// Error refuses a request (PROTOCOL.md 5.15).
type Error struct {
	Type    string
	Code    string
	Message string
}

// Received is an envelope as a client reads it.
type Received struct {
	Data json.RawMessage
	From string
	To   string
	Iid  string
	A    string
}

// TypeOf returns the Type of a document, or "" if it has none.
func TypeOf(doc []byte) string {
	var head struct{ Type string }
	if json.Unmarshal(doc, &head) != nil {
		return ""
	}
	return head.Type
}
