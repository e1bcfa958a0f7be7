package k3k

import (
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects"
)

// kinds records which tracks are present or requested.
type kinds struct{ audio, video bool }

func (k kinds) none() bool { return !k.audio && !k.video }

// covers reports whether k has every track that o has.
func (k kinds) covers(o kinds) bool { return (k.audio || !o.audio) && (k.video || !o.video) }

// kindsOf returns the tracks that a publication has.
func kindsOf(p bridge.Publication) kinds {
	return kinds{p.Audio != bridge.Absent, p.Video != bridge.Absent}
}

// receivedKinds returns the tracks that the answerer will receive. A publication is announced with these tracks,
// because other participants subscribe before its first packets arrive (PROTOCOL.md 12.2).
func receivedKinds(answer bridge.SDP) (k kinds) {
	k.audio, k.video = sdpscan.Kinds(answer, sdpscan.Section.Receives)
	return k
}

// simulcastLayers returns the RIDs that an offer sends, lowest layer first. Clients list the highest layer first
// (PROTOCOL.md 12.2).
func simulcastLayers(offer bridge.SDP) []bridge.Layer {
	for s := range sdpscan.Media(offer) {
		if s.Kind == "video" && s.Has("simulcast") {
			return dialects.SimulcastLayers(s)
		}
	}
	return nil
}

// fingerprint returns the DTLS fingerprint of an SDP. A new fingerprint means a new peer connection (RFC 8842).
func fingerprint(s bridge.SDP) string { return strings.ToLower(sdpscan.Lines(s).Value("fingerprint")) }

// layerWish returns the simulcast layer for a substream: 2 is the highest, 0 the lowest (PROTOCOL.md 12.4).
// Streams of other dialects may have fewer layers, or other RIDs.
func layerWish(p bridge.Publication, substream int) bridge.LayerWish {
	n := len(p.Layers)
	if n == 0 || substream >= bestSubstream {
		return bridge.LayerWish{}
	}
	return bridge.LayerWish{RID: p.Layers[substream*(n-1)/bestSubstream].RID}
}

// bestSubstream is the number of the highest layer.
const bestSubstream = 2

// firstMid returns the first MID of an SDP (RFC 9143), or "".
func firstMid(d bridge.SDP) string {
	for s := range sdpscan.Media(d) {
		if s.Has("mid") {
			return s.Value("mid")
		}
	}
	return ""
}
