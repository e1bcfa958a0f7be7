package port

import (
	"bytes"
	"encoding/binary"
)

// kind is a packet's protocol, identified by its first bytes (RFC 7983, 7).
type kind uint8

const (
	other   kind = iota // unknown protocol
	request             // STUN binding request
	stun                // any other STUN
	dtls
	media // RTP and RTCP
)

const (
	stunHeader = 20
	cookie     = 0x2112a442
)

func kindOf(b []byte) kind {
	switch {
	case len(b) == 0:
		return other
	case b[0] < 4:
		if len(b) < stunHeader || binary.BigEndian.Uint32(b[4:]) != cookie {
			return other
		}
		if b[0] == 0 && b[1] == 1 {
			return request
		}
		return stun
	case b[0] >= 20 && b[0] < 64:
		return dtls
	case b[0] >= 128 && b[0] < 192:
		return media
	}
	return other
}

// IsRTCP reports whether a packet is RTCP and not RTP (RFC 5761, 4).
func IsRTCP(b []byte) bool { return len(b) > 1 && b[1] >= firstRTCP && b[1] < afterRTCP }

// ufragOf returns the recipient's ufrag in a STUN request, the part of USERNAME before the colon (RFC 8445,
// 7.2.2), or nil.
func ufragOf(b []byte) []byte {
	ufrag, _, ok := bytes.Cut(attribute(b, username), []byte(":"))
	if !ok {
		return nil
	}
	return ufrag
}

// Attributes of STUN (RFC 8489, 14 and RFC 8445, 16.1).
const (
	username     = 0x0006
	useCandidate = 0x0025
)

// attribute returns the value of the first attribute of a kind, nil if there is none.
func attribute(b []byte, want uint16) []byte {
	const header = 4
	end := stunHeader + int(binary.BigEndian.Uint16(b[2:]))
	if end > len(b) {
		return nil
	}
	for b = b[stunHeader:end]; len(b) >= header; {
		kind, n := binary.BigEndian.Uint16(b), int(binary.BigEndian.Uint16(b[2:]))
		b = b[header:]
		if n > len(b) {
			return nil
		}
		if kind == want {
			return b[:n]
		}
		b = b[min(len(b), (n+3)&^3):]
	}
	return nil
}

// stunID is the size of a transaction id, by which an answer names its request.
const stunID = 12

func idOf(b []byte) [stunID]byte { return [stunID]byte(b[stunHeader-stunID : stunHeader]) }

// isBindingSuccess reports whether an outgoing packet is a binding success response, which shows that the request
// was authenticated.
func isBindingSuccess(b []byte) bool { return kindOf(b) == stun && b[0] == 1 && b[1] == 1 }
