package ahoy

import (
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects"
	"dragoman/dialects/ahoy/percent"
)

// plainSDP returns the SDP that a client sent, either plain or escaped with JavaScript's escape function
// (PROTOCOL.md 7.1).
func plainSDP(s string) bridge.SDP {
	const escaped = "v%3D"
	if len(s) >= len(escaped) && strings.EqualFold(s[:len(escaped)], escaped) {
		s = percent.Unescape(s)
	}
	return bridge.SDP(s)
}

// sentKinds returns the kinds that the author of an SDP sends. An m-line with port 0, a=inactive or a=recvonly
// sends nothing (PROTOCOL.md 7.6).
func sentKinds(s bridge.SDP) (k dialects.Kinds) {
	k[bridge.Audio], k[bridge.Video] = sdpscan.Kinds(s, func(m sdpscan.Section) bool { return m.Port != "0" && m.Sends() })
	return k
}
