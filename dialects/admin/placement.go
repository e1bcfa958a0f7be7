package admin

// Placement shows which nodes carry a room and its breakout rooms.
type Placement struct {
	Nodes      []RoomNode   `json:"nodes,omitempty"`
	Relays     []Relay      `json:"relays,omitempty"`
	Traffic    []Traffic    `json:"traffic,omitempty"`
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// RoomNode is a node that owns a room, has clients in it, or relays its media.
type RoomNode struct {
	Name    string `json:"name"`
	Owner   bool   `json:"owner"`
	Clients int    `json:"clients"`
}

// Relay is the media of a room that one node sends to another.
type Relay struct {
	From   string `json:"from"`
	To     string `json:"to"`
	Tracks int    `json:"tracks"`
	Bytes  uint64 `json:"bytes"` // of the current tracks; poll twice to compute a rate
}

// Connection describes a participant's connection. It is empty if the participant's node has not responded.
type Connection struct {
	Node      string  `json:"node,omitempty"`
	Loss      *Loss   `json:"loss_percent,omitempty"` // nil without a media connection
	RoundTrip float64 `json:"round_trip_ms,omitempty"`
	Unreached bool    `json:"unreached,omitempty"` // the media connection could not be established
}
