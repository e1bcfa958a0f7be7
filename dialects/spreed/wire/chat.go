package wire

// Chat is a chat message or a message's state (PROTOCOL.md 5.13). To is empty for room chat.
type Chat struct {
	To   string
	Type string
	Chat *Message
}

// Message is the payload of Chat. A server strips unknown fields.
type Message struct {
	Message string
	Time    string
	NoEcho  bool   `json:",omitempty"`
	Mid     string `json:",omitempty"` // message id; requests delivery and read receipts
	Status  *ChatStatus
}

// ChatStatus is the state of a message, or an attachment to it.
type ChatStatus struct {
	Typing         string          `json:",omitempty"` // TypingStart or TypingStop
	State          string          `json:",omitempty"` // StateSent or StateDelivered
	Mid            string          `json:",omitempty"` // the message that State refers to
	SeenMids       []string        `json:",omitempty"`
	FileInfo       *FileInfo       `json:",omitempty"`
	Geolocation    *Geolocation    `json:",omitempty"`
	ContactRequest *ContactRequest `json:",omitempty"`
	AutoCall       *AutoCall       `json:",omitempty"`
}

// The values of ChatStatus.Typing and ChatStatus.State.
const (
	TypingStart    = "start"
	TypingStop     = "stop"
	StateSent      = "sent"
	StateDelivered = "delivered"
)

// FileInfo offers a file by token (PROTOCOL.md 11.2).
type FileInfo struct {
	ID     string `json:"id"`
	Chunks uint64 `json:"chunks"`
	Name   string `json:"name"`
	Size   uint64 `json:"size"`
	Type   string `json:"type"`
}

// Geolocation is a position, in degrees and metres.
type Geolocation struct {
	Accuracy         *float64 `json:"accuracy,omitempty"`
	Latitude         *float64 `json:"latitude,omitempty"`
	Longitude        *float64 `json:"longitude,omitempty"`
	Altitude         *float64 `json:"altitude,omitempty"`
	AltitudeAccuracy *float64 `json:"altitudeAccuracy,omitempty"`
}

// ContactRequest is a request to become a contact, or the response to one.
type ContactRequest struct {
	ID      string `json:"Id"`
	Success bool
	Userid  string `json:",omitempty"`
	Token   string `json:",omitempty"`
}

// AutoCall requests a call back. Servers forward it unchanged.
type AutoCall struct {
	ID   string `json:"Id"`
	Type string
}
