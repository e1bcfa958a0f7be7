package wire

import (
	"encoding/json"
	"errors"
	"unicode/utf8"
)

// Channel is the label of the data channel on every peer connection (PROTOCOL.md 10).
const Channel = "default"

// ChannelDocument is a document on a call's data channel. It has no wrapper and no envelope, and may have further
// keys.
type ChannelDocument struct {
	Type         string
	To           string       `json:",omitempty"`
	Talking      bool         `json:",omitempty"`
	Chat         *Message     `json:",omitempty"`
	Screenshare  *Screenshare `json:",omitempty"`
	Presentation Object       `json:",omitempty"`
	YouTubeVideo Object       `json:",omitempty"`
}

// Screenshare carries the token with which a screen is requested (PROTOCOL.md 11.1).
type Screenshare struct {
	ID string `json:"id"`
}

// Talking reports that the sender has started or stopped talking.
type Talking struct {
	Type    string
	Talking bool
}

var errIgnored = errors.New("ignored data channel frame: it starts with 0x02")

// DecodeChannel reads a text frame of the data channel of a call.
func DecodeChannel(data []byte) (ChannelDocument, error) {
	var d ChannelDocument
	switch {
	case len(data) > 0 && data[0] == 0x02:
		return d, errIgnored
	case !utf8.Valid(data):
		return d, errText
	}
	err := json.Unmarshal(data, &d)
	return d, err
}

// Control is a text frame of the data channel of a token connection (PROTOCOL.md 11).
type Control struct {
	Mode  string `json:"m"`
	Index uint64 `json:"i,omitempty"`
}

// ModeBye is the mode of a Control that closes the connection.
const ModeBye = "bye"

// DecodeControl reads a text frame of the data channel of a token connection.
func DecodeControl(data []byte) (Control, error) {
	var c Control
	err := json.Unmarshal(data, &c)
	return c, err
}
