package livekit

import (
	"encoding/json"
	"slices"
	"strings"

	"dragoman/bridge"
)

// line is an m-line, as far as it matters which track is on it.
type line struct {
	kind, mid     string
	sends, gets   bool // the author of the description does
	stream, track string
	rids          []string // of simulcast, lowest first
}

// lines reads the m-lines of sound and picture in a description.
func lines(s bridge.SDP) (all []line) {
	for _, section := range strings.Split(string(s), "\nm=")[1:] {
		kind, rest, _ := strings.Cut(section, " ")
		if kind != "audio" && kind != "video" {
			continue
		}
		l := line{kind: kind, sends: true, gets: true}
		for text := range strings.Lines(rest) {
			l.read(strings.TrimRight(text, "\r\n"))
		}
		if port, _, _ := strings.Cut(rest, " "); port == "0" && !strings.Contains(rest, "a=bundle-only") {
			l.sends, l.gets = false, false
		}
		all = append(all, l)
	}
	return all
}

// read takes in one attribute.
func (l *line) read(text string) {
	key, value, _ := strings.Cut(strings.TrimPrefix(text, "a="), ":")
	switch key {
	case "mid":
		l.mid = copyID(value)
	case "msid":
		l.stream, l.track, _ = strings.Cut(value, " ")
	case "sendonly", "recvonly", "inactive":
		l.sends, l.gets = key == "sendonly", key == "recvonly"
	case "simulcast":
		_, list, _ := strings.Cut(value, "send ")
		list, _, _ = strings.Cut(list, " ")
		for rid := range strings.SplitSeq(list, ";") {
			if rid, _, _ = strings.Cut(strings.TrimPrefix(rid, "~"), ","); rid != "" && len(l.rids) <= bridge.MaxLayers { // one too many, which the room refuses
				l.rids = append(l.rids, copyID(strings.TrimPrefix(rid, "~")))
			}
		}
		// Browsers offer the lowest first, the Rust core the best.
		slices.SortStableFunc(l.rids, func(a, b string) int { return slices.Index(ridsByQuality, a) - slices.Index(ridsByQuality, b) })
	}
}

// maxID is the longest mid or rid that an RTP header extension can carry, in bytes (RFC 8285).
const maxID = 255

// copyID copies a mid or rid, so that a track does not keep the whole SDP in memory.
func copyID(s string) string { return strings.Clone(s[:min(len(s), maxID)]) }

func fromFirefox(s bridge.SDP) bool { return strings.Contains(string(s), "\no=mozilla") }

// kinds are what descriptions call tracks.
var kinds = [...]string{bridge.Audio: "audio", bridge.Video: "video"}

// carried says which track of ours is on which m-line of a description of ours: some clients
// know it from nothing else (PROTOCOL.md 8).
func carried(s bridge.SDP) map[string]string {
	all := map[string]string{}
	for _, l := range lines(s) {
		if _, track, ok := strings.Cut(l.stream, "|"); ok && l.sends {
			all[l.mid] = track
		}
	}
	return all
}

// free counts the m-lines of an offer on which a client would get something, and does not, by
// kind.
func free(offer, answer bridge.SDP) (n [2]int) {
	taken := carried(answer)
	for _, l := range lines(offer) {
		if _, is := taken[l.mid]; !is && l.gets && !l.sends {
			n[slices.Index(kinds[:], l.kind)]++
		}
	}
	return n
}

// candidate reads one as browsers write it (W3C WebRTC, RTCIceCandidateInit).
func candidate(text string) (bridge.Candidate, error) {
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
