package ahoy

import (
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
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

// kinds is a set of media kinds.
type kinds struct{ audio, video bool }

func (k kinds) none() bool { return !k.audio && !k.video }

func (k kinds) and(o kinds) kinds { return kinds{k.audio && o.audio, k.video && o.video} }

// names returns the kinds as bridge.Peer.Receive names them.
func (k kinds) names() (all []string) {
	if k.audio {
		all = append(all, "audio")
	}
	if k.video {
		all = append(all, "video")
	}
	return all
}

// sentKinds returns the kinds that the author of an SDP sends. An m-line with port 0, a=inactive or a=recvonly
// sends nothing (PROTOCOL.md 7.6).
func sentKinds(s bridge.SDP) (k kinds) {
	k.audio, k.video = sdpscan.Kinds(s, func(m sdpscan.Section) bool { return m.Port != "0" && m.Sends() })
	return k
}
