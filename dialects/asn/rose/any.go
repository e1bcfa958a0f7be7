package rose

import (
	"encoding/json"

	ber "github.com/go-asn1-ber/asn1-ber"
)

// Any is an operation's argument, result or error. Set Value to write one; call Into to read one.
type Any struct {
	Value  Value
	text   json.RawMessage
	packet *ber.Packet
}

// Present reports whether a holds a value.
func (a Any) Present() bool { return a.Value != nil || a.text != nil || a.packet != nil }

// Into decodes into v. An absent value counts as one without fields (PROTOCOL.md 2.5). The error
// is a *Mistyped.
func (a Any) Into(v Value) error {
	if a.packet != nil {
		return readBER(a.packet, v)
	}
	text := a.text
	if text == nil {
		text = json.RawMessage("{}")
	}
	return readJSON(text, v)
}

// Mistyped is the error for a member of a message that is missing or has the wrong type.
type Mistyped struct {
	Member string // the full path, such as "attendees.contact.u8sDisplayName"
}

// Error implements error.
func (m *Mistyped) Error() string {
	if m.Member == "" {
		return "the message is not a SEQUENCE"
	}
	return m.Member + " is missing or of the wrong type"
}

func joinPath(outer, name string) string {
	if outer == "" {
		return name
	}
	return outer + "." + name
}
