package nkmedia

import (
	"slices"
	"strings"

	"dragoman/bridge"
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
	kind, on := "", false
	done := func() {
		k.audio = k.audio || on && kind == "audio"
		k.video = k.video || on && kind == "video"
	}
	for line := range strings.Lines(string(answer)) {
		line = strings.TrimRight(line, "\r\n")
		if m, ok := strings.CutPrefix(line, "m="); ok {
			done()
			f := strings.Fields(m)
			kind, on = "", len(f) > 1 && f[1] != "0"
			if len(f) > 0 {
				kind = f[0]
			}
			continue
		}
		if slices.Contains([]string{"a=inactive", "a=sendonly"}, line) {
			on = false
		}
	}
	done()
	return k
}

// hasCandidates reports whether an SDP contains ICE candidates.
func hasCandidates(sdp string) bool { return strings.Contains(sdp, "a=candidate:") }
