package nkmedia

import (
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects"
)

// sentKinds returns the tracks that the answerer will send.
func sentKinds(answer bridge.SDP) (k dialects.Kinds) {
	k[bridge.Audio], k[bridge.Video] = sdpscan.Kinds(answer, sdpscan.Section.Sends)
	return k
}

// hasCandidates reports whether an SDP contains ICE candidates.
func hasCandidates(sdp string) bool { return strings.Contains(sdp, "a=candidate:") }
