package livekit

import (
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects/livekit/internal/api"
)

// preferAnnouncedCodecs puts the codec that add_track has named first in each m-line of an answer. The browser SDK
// sends the answer's first codec, and leaves that order to the server (PROTOCOL.md 9).
func (u *uplink) preferAnnouncedCodecs(offer, answer bridge.SDP) bridge.SDP {
	wanted := map[string]string{}
	for _, l := range mediaSections(offer) {
		if l.sends {
			wanted[l.mid] = u.firstCodecFor(l)
		}
	}
	sections := slices.Collect(sdpscan.Media(answer))
	parts := strings.Split(string(answer), "\nm=")
	if len(parts) != len(sections)+1 {
		return answer
	}
	for i, s := range sections {
		name, sends := wanted[s.Mid]
		if broken := u.membership.handler.brokenEncoder; sends && broken != "" && !slices.Contains(u.roomCodecs(bridge.Video), broken) {
			parts[i+1] = removeCodec(parts[i+1], s, broken)
		}
		if name != "" {
			parts[i+1] = moveToFront(parts[i+1], s.Values("rtpmap"), name)
		}
	}
	return bridge.SDP(strings.Join(parts, "\nm="))
}

// firstCodecFor returns the codec that the client should send on an m-line, or "" for the engine's choice.
func (u *uplink) firstCodecFor(l mediaSection) string {
	if t := u.findTrack(func(x *track) bool { return x.backup.owns(l) }); t != nil {
		return t.backup.codec
	}
	x := u.findTrack(func(x *track) bool { return x.cid == l.track })
	if x == nil {
		x = u.findTrack(func(x *track) bool { return x.mid == l.mid })
	}
	if x == nil {
		x = u.findTrack(func(x *track) bool { return x.mid == "" && api.MediaTypes[x.kind] == l.kind })
	}
	switch {
	case x == nil:
	case x.kind == bridge.Audio && x.info.GetEncryption() != livekit.Encryption_NONE:
		return "opus" // clients would encrypt the framing of RED too
	case x.kind == bridge.Video && slices.Contains(u.roomCodecs(x.kind), x.requested):
		return x.requested
	}
	return ""
}

// moveToFront reorders the payload types in the first line of a media section, so that those of a codec come first.
func moveToFront(section string, rtpmaps []string, codec string) string {
	line, _, _ := strings.Cut(section, "\r")
	fields := strings.Fields(line)
	const fixed = 3 // media, port and protocol
	if len(fields) <= fixed {
		return section
	}
	rank := func(pt string) int {
		prefix := strings.ToLower(pt + " " + codec + "/")
		if slices.ContainsFunc(rtpmaps, func(m string) bool { return strings.HasPrefix(strings.ToLower(m), prefix) }) {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(fields[fixed:], func(a, b string) int { return rank(a) - rank(b) })
	return strings.Join(fields, " ") + section[len(line):]
}

// removeCodec removes a codec and its RTX formats from the text of a media section, unless no other would remain.
func removeCodec(text string, s sdpscan.Section, codec string) string {
	removed := map[string]bool{}
	for _, rtpmap := range s.Values("rtpmap") {
		pt, format, _ := strings.Cut(rtpmap, " ")
		removed[pt] = strings.HasPrefix(strings.ToUpper(format), codec+"/")
	}
	for _, fmtp := range s.Values("fmtp") {
		if pt, original, ok := strings.Cut(fmtp, " apt="); ok {
			removed[pt] = removed[original]
		}
	}
	lines := strings.Split(text, "\n")
	fields := strings.Fields(lines[0])
	fixed := min(3, len(fields)) // media, port and protocol
	kept := slices.DeleteFunc(fields[fixed:], func(pt string) bool { return removed[pt] })
	if len(kept) == 0 {
		return text
	}
	lines[0] = strings.Join(fields[:fixed+len(kept)], " ") + "\r"
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool {
		name, value, _ := strings.Cut(line, ":")
		pt, _, _ := strings.Cut(value, " ")
		return removed[pt] && (name == "a=rtpmap" || name == "a=fmtp" || name == "a=rtcp-fb")
	}), "\n")
}
