package asn

import (
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// parseSections returns the media sections of an SDP.
func parseSections(sdp bridge.SDP) []sdpscan.Section { return slices.Collect(sdpscan.Media(sdp)) }

// simulcastLayers returns the highest bridge.MaxLayers layers that a section sends, lowest first.
func simulcastLayers(s sdpscan.Section) []bridge.Layer {
	layers := dialects.SimulcastLayers(s)
	return slices.Clone(layers[max(0, len(layers)-bridge.MaxLayers):])
}

// mediaTypesByMid returns the media type of each mid of a client's offer: from declared or, if declared is nil, by the
// rule of PROTOCOL.md 11.2. It omits sections that do not send or whose kind does not match the type.
func mediaTypesByMid(all []sdpscan.Section, declared []rose.MediaSection) map[string]rose.ConferenceMediaType {
	out := map[string]rose.ConferenceMediaType{}
	if declared != nil {
		for _, m := range declared {
			i := slices.IndexFunc(all, func(s sdpscan.Section) bool { return s.Mid == m.SDPMid })
			if i >= 0 && all[i].Sends() && kindMatches(all[i].Kind, m.MediaType) {
				out[m.SDPMid] = m.MediaType
			}
		}
		return out
	}
	next := map[string][]rose.ConferenceMediaType{"audio": {rose.MediaAudio}, "video": {rose.MediaVideo, rose.MediaScreen}}
	for _, s := range all {
		if rest := next[s.Kind]; len(rest) > 0 {
			next[s.Kind] = rest[1:]
			if s.Sends() {
				out[s.Mid] = rest[0]
			}
		}
	}
	return out
}

// kindMatches reports whether an m-line of the given kind can carry a media type. A screen share has video and
// optional audio.
func kindMatches(kind string, m rose.ConferenceMediaType) bool {
	switch m {
	case rose.MediaAudio:
		return kind == "audio"
	case rose.MediaVideo:
		return kind == "video"
	case rose.MediaScreen:
		return kind == "audio" || kind == "video"
	}
	return false
}

// mediaStream returns the MediaStream ID that the engine uses for a source. The ID identifies the source of new
// m-lines in an offer. Clients do not see it.
func mediaStream(who bridge.ParticipantID, src bridge.Source) string {
	if src == bridge.Screen {
		return who.String() + screenSuffix
	}
	return who.String()
}

const screenSuffix = "-screen"

// streamOf returns the MediaStream that a section of an offer announces.
func streamOf(s sdpscan.Section) string {
	id, _, _ := strings.Cut(s.Value("msid"), " ")
	return id
}

// rewriteOffer rewrites an offer as clients expect it (PROTOCOL.md 11.2): unsubscribed media are inactive, and
// tracks are named after the party and the media type. media has the type of each mid.
func rewriteOffer(sdp bridge.SDP, party string, media map[string]rose.ConferenceMediaType, active func(rose.ConferenceMediaType) bool) bridge.SDP {
	parts := strings.Split(string(sdp), "\r\nm=")
	for i, part := range parts[1:] {
		s := parseSections(bridge.SDP("m=" + part))[0]
		m, known := media[s.Mid]
		if !known {
			continue
		}
		parts[i+1] = rewriteSection(part, party, m, active(m))
	}
	return bridge.SDP(strings.Join(parts, "\r\nm="))
}

func rewriteSection(part, party string, m rose.ConferenceMediaType, active bool) string {
	lines := strings.Split(part, "\r\n")
	named := party + " " + party + "-" + string(rune('0'+m))
	if m == rose.MediaScreen && strings.HasPrefix(part, "audio") {
		named += "-audio" // two m-lines must not have the same msid (RFC 8830, 2), and Chromium refuses such an offer
	}
	out := lines[:0]
	for _, l := range lines {
		a := strings.TrimPrefix(l, "a=")
		switch {
		case sdpscan.IsDirection(a) && !active:
			l = "a=inactive"
		case strings.HasPrefix(a, "msid:"):
			if !active {
				continue
			}
			l = "a=msid:" + named
		case strings.HasPrefix(a, "ssrc:") && strings.Contains(a, " msid:"):
			if !active {
				continue
			}
			ssrc, _, _ := strings.Cut(a, " ")
			l = "a=" + ssrc + " msid:" + named
		}
		out = append(out, l)
	}
	return strings.Join(out, "\r\n")
}
