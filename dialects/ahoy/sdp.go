package ahoy

import (
	"strings"

	"dragoman/bridge"
	"dragoman/dialects/ahoy/percent"
)

// plainSDP returns the SDP that a client sent, either plain or escaped with JavaScript's escape function
// (PROTOCOL.md 7.1).
func plainSDP(s string) bridge.SDP {
	const escaped = "v%3D"
	if len(s) >= len(escaped) && strings.EqualFold(s[:len(escaped)], escaped) {
		s = percent.Unescape(s)
	}
	return bridge.SDP(s)
}

// kinds is a set of media kinds.
type kinds struct{ audio, video bool }

func (k kinds) none() bool { return !k.audio && !k.video }

func (k kinds) and(o kinds) kinds { return kinds{k.audio && o.audio, k.video && o.video} }

// names returns the kinds as bridge.Peer.Receive names them.
func (k kinds) names() (all []string) {
	if k.audio {
		all = append(all, "audio")
	}
	if k.video {
		all = append(all, "video")
	}
	return all
}

// sentKinds returns the kinds that the author of an SDP sends. An m-line with port 0, a=inactive or a=recvonly
// sends nothing (PROTOCOL.md 7.6).
func sentKinds(s bridge.SDP) (k kinds) {
	session, on := true, true // whether the session-level and the current m-line's directions send
	media := false            // past the session-level lines
	var kind *bool            // the field for the current m-line; nil for other kinds or port 0
	done := func() {
		if kind != nil && on {
			*kind = true
		}
	}
	for line := range strings.Lines(string(s)) {
		line = strings.TrimRight(line, "\r\n")
		if m, ok := strings.CutPrefix(line, "m="); ok {
			done()
			kind, on, media = k.fieldFor(m), session, true
			if f := strings.Fields(m); len(f) < 2 || f[1] == "0" {
				kind = nil
			}
			continue
		}
		sending, known := directions[line]
		switch {
		case !known:
		case media:
			on = sending
		default:
			session = sending
		}
	}
	done()
	return k
}

// directions maps each direction attribute to whether its author sends.
var directions = map[string]bool{"a=sendrecv": true, "a=sendonly": true, "a=recvonly": false, "a=inactive": false}

// fieldFor returns the field for the kind that an m-line starts with, or nil for other kinds.
func (k *kinds) fieldFor(line string) *bool {
	switch {
	case strings.HasPrefix(line, "audio "):
		return &k.audio
	case strings.HasPrefix(line, "video "):
		return &k.video
	}
	return nil
}
