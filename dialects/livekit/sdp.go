package livekit

import (
	"encoding/json"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects/livekit/internal/api"
)

// mediaSection holds the parts of an SDP media section that identify its track.
type mediaSection struct {
	kind, mid     string
	sends, gets   bool // direction, from the viewpoint of the SDP's author
	stream, track string
	codec, ssrc   string   // the first of each; may be empty
	rids          []string // simulcast layers, lowest first
}

// mediaSections parses the audio and video sections of an SDP.
func mediaSections(sdp bridge.SDP) (all []mediaSection) {
	for s := range sdpscan.Media(sdp) {
		if s.Kind != "audio" && s.Kind != "video" {
			continue
		}
		active := !s.Rejected() && !s.Has("inactive")
		l := mediaSection{
			kind: s.Kind, mid: copyID(s.Mid), rids: simulcastRIDs(s.Value("simulcast")),
			sends: active && !s.Has("recvonly"), gets: active && !s.Has("sendonly"),
		}
		for _, msid := range s.Values("msid") {
			l.stream, l.track, _ = strings.Cut(msid, " ")
		}
		ssrc, _, _ := strings.Cut(s.Value("ssrc"), " ")
		l.ssrc, l.codec = copyID(ssrc), firstCodec(s)
		all = append(all, l)
	}
	return all
}

// firstCodec returns the name in a section's first a=rtpmap. LiveKit's clients list these in order of preference.
func firstCodec(s sdpscan.Section) string {
	_, format, _ := strings.Cut(s.Value("rtpmap"), " ")
	name, _, _ := strings.Cut(format, "/")
	return copyID(name)
}

// simulcastRIDs returns the sent layers in the value of a=simulcast (RFC 8853), lowest first.
func simulcastRIDs(value string) (rids []string) {
	_, list, _ := strings.Cut(value, "send ")
	list, _, _ = strings.Cut(list, " ")
	for rid := range strings.SplitSeq(list, ";") {
		if rid, _, _ = strings.Cut(strings.TrimPrefix(rid, "~"), ","); rid != "" && len(rids) <= bridge.MaxLayers { // keep one more than the limit, so that the room refuses the track
			rids = append(rids, copyID(strings.TrimPrefix(rid, "~")))
		}
	}
	// Browsers list the lowest layer first, the Rust SDK core the highest.
	slices.SortStableFunc(rids, func(a, b string) int { return slices.Index(ridsByQuality, a) - slices.Index(ridsByQuality, b) })
	return rids
}

// maxID is the longest mid or rid that an RTP header extension can carry, in bytes (RFC 8285).
const maxID = 255

// copyID copies a mid or rid, so that a track does not keep the whole SDP in memory.
func copyID(s string) string { return strings.Clone(s[:min(len(s), maxID)]) }

func fromFirefox(s bridge.SDP) bool { return strings.Contains(string(s), "\no=mozilla") }

// tracksByMid maps each mid in a server SDP to the sid of its track. Some clients have no other way to identify a
// track (PROTOCOL.md 8).
func tracksByMid(s bridge.SDP) map[string]string {
	all := map[string]string{}
	for _, l := range mediaSections(s) {
		if _, track, ok := strings.Cut(l.stream, "|"); ok && l.sends {
			all[l.mid] = track
		}
	}
	return all
}

// freeSections counts, by kind, the recvonly m-lines of an offer that the answer does not use.
func freeSections(offer, answer bridge.SDP) (n [2]int) {
	taken := tracksByMid(answer)
	for _, l := range mediaSections(offer) {
		if _, is := taken[l.mid]; !is && l.gets && !l.sends {
			n[slices.Index(api.MediaTypes[:], l.kind)]++
		}
	}
	return n
}

// parseCandidate parses an ICE candidate in JSON form (W3C WebRTC, RTCIceCandidateInit).
func parseCandidate(text string) (bridge.Candidate, error) {
	q := struct {
		Candidate, SDPMid string
		SDPMLineIndex     *int
	}{}
	if err := json.Unmarshal([]byte(text), &q); err != nil {
		return bridge.Candidate{}, err
	}
	c := bridge.Candidate{Text: q.Candidate, Mid: q.SDPMid, Index: -1}
	if q.SDPMLineIndex != nil {
		c.Index = *q.SDPMLineIndex
	}
	return c, nil
}
