package asn

import (
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// section is one media section of an SDP: an m-line and the lines below it.
type section struct {
	kind, mid string
	rejected  bool
	direction string
	lines     []string
}

// sends reports whether the author of the SDP sends on the section.
func (s section) sends() bool {
	return !s.rejected && (s.direction == "sendrecv" || s.direction == "sendonly")
}

// receives reports whether the author of the SDP receives on the section.
func (s section) receives() bool {
	return !s.rejected && (s.direction == "sendrecv" || s.direction == "recvonly")
}

// parseSections returns the media sections of an SDP (RFC 8866), without the session-level lines.
func parseSections(sdp bridge.SDP) (all []section) {
	direction := "sendrecv"
	for line := range strings.Lines(string(sdp)) {
		line = strings.TrimRight(line, "\r\n")
		if m, ok := strings.CutPrefix(line, "m="); ok {
			f := strings.Fields(m)
			if len(f) < 2 {
				f = []string{"", "0"}
			}
			all = append(all, section{kind: f[0], rejected: f[1] == "0", direction: direction})
			continue
		}
		a, isAttribute := strings.CutPrefix(line, "a=")
		if len(all) == 0 {
			if isAttribute && isDirection(a) {
				direction = a
			}
			continue
		}
		last := &all[len(all)-1]
		last.lines = append(last.lines, line)
		if mid, ok := strings.CutPrefix(a, "mid:"); ok && isAttribute {
			last.mid = strings.Clone(mid) // do not keep the whole SDP alive
		} else if isAttribute && isDirection(a) {
			last.direction = a
		}
	}
	return all
}

func isDirection(a string) bool {
	return a == "sendrecv" || a == "sendonly" || a == "recvonly" || a == "inactive"
}

// simulcast returns the layers that a section sends, lowest first. Clients list the highest first.
func (s section) simulcast() (layers []bridge.Layer) {
	if !slices.ContainsFunc(s.lines, func(l string) bool { return strings.HasPrefix(l, "a=simulcast:") }) {
		return nil
	}
	for _, l := range s.lines {
		if rid, ok := strings.CutPrefix(l, "a=rid:"); ok && len(layers) < bridge.MaxLayers {
			if name, direction, _ := strings.Cut(rid, " "); strings.HasPrefix(direction, "send") {
				layers = append(layers, bridge.Layer{RID: strings.Clone(name)})
			}
		}
	}
	slices.Reverse(layers)
	return layers
}

// mediaTypesByMid returns the media type of each mid of a client's offer: from declared or, if declared is nil, by the
// rule of PROTOCOL.md 11.2. It omits sections that do not send or whose kind does not match the type.
func mediaTypesByMid(all []section, declared []rose.MediaSection) map[string]rose.ConferenceMediaType {
	out := map[string]rose.ConferenceMediaType{}
	if declared != nil {
		for _, m := range declared {
			i := slices.IndexFunc(all, func(s section) bool { return s.mid == m.SDPMid })
			if i >= 0 && all[i].sends() && kindMatches(all[i].kind, m.MediaType) {
				out[m.SDPMid] = m.MediaType
			}
		}
		return out
	}
	next := map[string][]rose.ConferenceMediaType{"audio": {rose.MediaAudio}, "video": {rose.MediaVideo, rose.MediaScreen}}
	for _, s := range all {
		if rest := next[s.kind]; len(rest) > 0 {
			next[s.kind] = rest[1:]
			if s.sends() {
				out[s.mid] = rest[0]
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
func (s section) streamOf() string {
	for _, l := range s.lines {
		if msid, ok := strings.CutPrefix(l, "a=msid:"); ok {
			id, _, _ := strings.Cut(msid, " ")
			return id
		}
	}
	return ""
}

// rewriteOffer rewrites an offer as clients expect it (PROTOCOL.md 11.2): unsubscribed media are inactive, and
// tracks are named after the party and the media type. media has the type of each mid.
func rewriteOffer(sdp bridge.SDP, party string, media map[string]rose.ConferenceMediaType, active func(rose.ConferenceMediaType) bool) bridge.SDP {
	parts := strings.Split(string(sdp), "\r\nm=")
	for i, part := range parts[1:] {
		s := parseSections(bridge.SDP("m=" + part))[0]
		m, known := media[s.mid]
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
	out := lines[:0]
	for _, l := range lines {
		a := strings.TrimPrefix(l, "a=")
		switch {
		case isDirection(a) && !active:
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
