package nkmedia

import (
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
)

// kinds is a set of tracks: audio, video or both.
type kinds struct{ audio, video bool }

func (k kinds) none() bool { return !k.audio && !k.video }

func (k kinds) and(o kinds) kinds { return kinds{k.audio && o.audio, k.video && o.video} }

// kindsOf returns the tracks that a publication has.
func kindsOf(p bridge.Publication) kinds {
	return kinds{p.Audio != bridge.Absent, p.Video != bridge.Absent}
}

// receivedKinds returns the tracks that the answerer will receive. A publication is announced with these tracks,
// before its first packets arrive (PROTOCOL.md 10.3).
func receivedKinds(answer bridge.SDP) (k kinds) {
	k.audio, k.video = sdpscan.Kinds(answer, sdpscan.Section.Receives)
	return k
}

// sentKinds returns the tracks that the answerer will send.
func sentKinds(answer bridge.SDP) (k kinds) {
	k.audio, k.video = sdpscan.Kinds(answer, sdpscan.Section.Sends)
	return k
}

// hasCandidates reports whether an SDP contains ICE candidates.
func hasCandidates(sdp string) bool { return strings.Contains(sdp, "a=candidate:") }
