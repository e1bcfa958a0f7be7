package rose

import (
	"bytes"
	"encoding/json"
	"errors"
	"unicode/utf8"

	ber "github.com/go-asn1-ber/asn1-ber"
)

// Encoding is a wire format of messages.
type Encoding uint8

// The encodings.
const (
	JSON Encoding = iota
	BER
)

// String returns the name of an encoding, for logs.
func (e Encoding) String() string {
	if e == BER {
		return "BER"
	}
	return "JSON"
}

// Detect determines the encoding of a message from its first octet, ignoring JSON white space. It returns false if
// the message is neither JSON nor BER (PROTOCOL.md 3.4).
func Detect(data []byte) (Encoding, bool) {
	data = bytes.TrimLeft(data, " \t\r\n")
	switch {
	case len(data) == 0:
		return JSON, false
	case data[0] == '{' || data[0] == '[':
		return JSON, true
	case data[0] >= 0xa1 && data[0] <= 0xa4:
		return BER, true
	}
	return JSON, false
}

// ErrUnread is returned for data that is not a message: it is invalid in the encoding, or does not have exactly
// one of invoke, result, error and reject.
var ErrUnread = errors.New("the data is not a ROSE message")

// Decode reads a message, which may be wrapped in an array (PROTOCOL.md 3.2). The error is
// ErrUnread or a *Mistyped. With the latter, the readable part of the message is returned, at
// least its kind.
func (e Encoding) Decode(data []byte) (*Message, error) {
	m := new(Message)
	var err error
	if e == BER {
		p := parsePacket(data)
		if p == nil {
			return nil, ErrUnread
		}
		err = readChoice(p, m)
	} else {
		text, ok := unwrap(data)
		if !ok {
			return nil, ErrUnread
		}
		err = readJSON(text, m)
	}
	n := 0
	for _, there := range []bool{m.Invoke != nil, m.Result != nil, m.Error != nil, m.Reject != nil} {
		if there {
			n++
		}
	}
	if n != 1 {
		return nil, ErrUnread
	}
	return m, err
}

// unwrap returns a JSON object, or the first element of a JSON array.
func unwrap(data []byte) (json.RawMessage, bool) {
	if !utf8.Valid(data) {
		return nil, false // relaying it would break other clients' connections
	}
	data = bytes.TrimSpace(data)
	if len(data) > 0 && data[0] == '[' {
		var all []json.RawMessage
		if json.Unmarshal(data, &all) != nil || len(all) == 0 {
			return nil, false
		}
		data = bytes.TrimSpace(all[0])
	} else if !json.Valid(data) {
		return nil, false
	}
	return data, len(data) > 0 && data[0] == '{'
}

// Encode writes a message.
func (e Encoding) Encode(m *Message) []byte {
	if e == BER {
		return writeChoice(m)
	}
	return e.Marshal(m)
}

// Marshal encodes a value without an envelope, as in the body of an HTTP response.
func (e Encoding) Marshal(v Value) []byte {
	if e == BER {
		return writeBER(v).Bytes()
	}
	w := new(jsonWriter)
	w.object(v)
	return w.b
}

// Unmarshal decodes a value without an envelope. The error is ErrUnread or a *Mistyped.
func (e Encoding) Unmarshal(data []byte, v Value) error {
	if e == BER {
		p := parsePacket(data)
		if p == nil {
			return ErrUnread
		}
		return readBER(p, v)
	}
	text, ok := unwrap(data)
	if !ok {
		return ErrUnread
	}
	return readJSON(text, v)
}

// Enveloped reports whether a body is a whole message, and not a bare argument
// (PROTOCOL.md 4.3).
func (e Encoding) Enveloped(data []byte) bool {
	if e == BER {
		return len(data) > 0 && data[0] >= 0xa1 && data[0] <= 0xa4
	}
	var heads struct{ Invoke, Result, Error, Reject json.RawMessage }
	text, ok := unwrap(data)
	if !ok || json.Unmarshal(text, &heads) != nil {
		return true // so that it is refused as a message
	}
	return heads.Invoke != nil || heads.Result != nil || heads.Error != nil || heads.Reject != nil
}

// parsePacket parses data as exactly one packet. It returns nil if the data is invalid or nested too deeply.
func parsePacket(data []byte) *ber.Packet {
	if n, ok := measure(data, maxDepth); !ok || n != len(data) {
		return nil
	}
	p, err := ber.DecodePacketErr(data)
	if err != nil {
		return nil
	}
	return p
}
