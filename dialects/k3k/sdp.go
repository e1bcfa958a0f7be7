package k3k

import (
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects"
)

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
