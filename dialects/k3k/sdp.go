package k3k

import (
	"slices"
	"strings"

	"dragoman/bridge"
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

// section is one media section of an SDP.
type section struct {
	kind     string
	rejected bool
	lines    []string
}

// sections splits an SDP into sections (RFC 8866). The first one holds the session-level lines and has no kind.
func sections(s bridge.SDP) []section {
	all := []section{{}}
	for line := range strings.Lines(string(s)) {
		line = strings.TrimRight(line, "\r\n")
		if m, ok := strings.CutPrefix(line, "m="); ok {
			f := strings.Fields(m)
			if len(f) < 2 {
				f = []string{"", "0"}
			}
			all = append(all, section{kind: f[0], rejected: f[1] == "0"})
			continue
		}
		last := &all[len(all)-1]
		last.lines = append(last.lines, line)
	}
	return all
}

// receivedKinds returns the tracks that the answerer will receive. A publication is announced with these tracks,
// because other participants subscribe before its first packets arrive (PROTOCOL.md 12.2).
func receivedKinds(answer bridge.SDP) (k kinds) {
	for _, s := range sections(answer)[1:] {
		gets := !s.rejected && !slices.Contains(s.lines, "a=inactive") && !slices.Contains(s.lines, "a=sendonly")
		k.audio = k.audio || gets && s.kind == "audio"
		k.video = k.video || gets && s.kind == "video"
	}
	return k
}

// simulcastLayers returns the RIDs that an offer sends, lowest layer first. Clients list the highest layer first
// (PROTOCOL.md 12.2).
func simulcastLayers(offer bridge.SDP) (layers []bridge.Layer) {
	for _, s := range sections(offer)[1:] {
		if s.kind != "video" || !slices.ContainsFunc(s.lines, func(l string) bool { return strings.HasPrefix(l, "a=simulcast:") }) {
			continue
		}
		for _, l := range s.lines {
			if rid, ok := strings.CutPrefix(l, "a=rid:"); ok {
				if name, direction, _ := strings.Cut(rid, " "); strings.HasPrefix(direction, "send") {
					layers = append(layers, bridge.Layer{RID: strings.Clone(name)})
				}
			}
		}
		break
	}
	slices.Reverse(layers)
	return layers
}

// fingerprint returns the DTLS fingerprint of an SDP. A new fingerprint means a new peer connection (RFC 8842).
func fingerprint(s bridge.SDP) string {
	for _, section := range sections(s) {
		for _, l := range section.lines {
			if f, ok := strings.CutPrefix(l, "a=fingerprint:"); ok {
				return strings.ToLower(f)
			}
		}
	}
	return ""
}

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
	for _, s := range sections(d)[1:] {
		for _, line := range s.lines {
			if mid, ok := strings.CutPrefix(line, "a=mid:"); ok {
				return mid
			}
		}
	}
	return ""
}
