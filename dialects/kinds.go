package dialects

import (
	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
)

// Kinds is a set of media kinds, indexed by bridge.Track.
type Kinds [2]bool

// KindsOf returns the kinds that a publication has.
func KindsOf(p bridge.Publication) Kinds {
	return Kinds{p.Audio != bridge.Absent, p.Video != bridge.Absent}
}

// ReceivedKinds returns the kinds that the answerer will receive. A publication is announced with these, because
// other participants subscribe before its first packets arrive.
func ReceivedKinds(answer bridge.SDP) Kinds {
	audio, video := sdpscan.Kinds(answer, sdpscan.Section.Receives)
	return Kinds{audio, video}
}

// None reports whether the set is empty.
func (k Kinds) None() bool { return k == Kinds{} }

// And returns the intersection of k and o.
func (k Kinds) And(o Kinds) Kinds { return Kinds{k[0] && o[0], k[1] && o[1]} }

// Covers reports whether k has every kind that o has.
func (k Kinds) Covers(o Kinds) bool { return k.And(o) == o }

// Names returns the kinds as bridge.Peer.Receive names them.
func (k Kinds) Names() (all []string) {
	for t, name := range [...]string{bridge.Audio: "audio", bridge.Video: "video"} {
		if k[t] {
			all = append(all, name)
		}
	}
	return all
}

// CombineStreams returns a participant's publications of one source as one, for clients that show only one. That is the
// first with video, or else with audio. Its audio state stands for all, so it must be sent with SendOptions.AllAudio.
func CombineStreams(pubs []bridge.Publication, src bridge.Source) (one bridge.Publication, ok bool) {
	audio := bridge.Absent
	for _, p := range pubs {
		if p.Source != src || KindsOf(p).None() {
			continue
		}
		if !ok || one.Video == bridge.Absent && p.Video != bridge.Absent {
			one, ok = p, true
		}
		if audio == bridge.Absent || p.Audio == bridge.Live {
			audio = p.Audio
		}
	}
	one.Audio = audio
	return one, ok
}
