// Package sdpscan reads the sections and attributes of an SDP (RFC 8866). It accepts LF and CRLF line endings and
// validates nothing; package media/sdp validates and rewrites SDP.
//
// Results other than Section.Mid are substrings of the SDP. Clone them before storing them.
package sdpscan

import (
	"iter"
	"strings"
)

// Lines is a whole SDP or a part of one.
type Lines string

// Values returns the value of each a= line with the given name. The value of a flag is "".
func (l Lines) Values(name string) (values []string) {
	for key, value := range l.attributes {
		if key == name {
			values = append(values, value)
		}
	}
	return values
}

// Value returns the first of Values, or "".
func (l Lines) Value(name string) string { return append(l.Values(name), "")[0] }

// Has reports whether there is an a= line with the given name.
func (l Lines) Has(name string) bool { return l.Values(name) != nil }

func (l Lines) attributes(yield func(name, value string) bool) {
	for line := range strings.Lines(string(l)) {
		a, ok := strings.CutPrefix(strings.TrimRight(line, "\r\n"), "a=")
		if name, value, _ := strings.Cut(a, ":"); ok && !yield(name, value) {
			return
		}
	}
}

// Section is a media section. If a=mid or the direction is repeated, the last one applies.
type Section struct {
	Kind, Port, Proto string   // fields of the m-line; all empty if it has no port
	Formats           []string // the remaining fields
	Mid               string
	Direction         string // the section's, else the session's, else "sendrecv"
	Lines                    // the lines below the m-line
}

// Rejected reports whether the port is missing, or 0 without a=bundle-only (RFC 9143).
func (s Section) Rejected() bool { return s.Port == "" || s.Port == "0" && !s.Has("bundle-only") }

// Sends reports whether the author of the SDP sends on the section.
func (s Section) Sends() bool {
	return !s.Rejected() && (s.Direction == "sendrecv" || s.Direction == "sendonly")
}

// Receives reports whether the author of the SDP receives on the section.
func (s Section) Receives() bool {
	return !s.Rejected() && (s.Direction == "sendrecv" || s.Direction == "recvonly")
}

// IsDirection reports whether an attribute name is one of the four directions.
func IsDirection(name string) bool {
	return name == "sendrecv" || name == "sendonly" || name == "recvonly" || name == "inactive"
}

// Session returns the session-level lines, which precede the first m-line.
func Session[S ~string](sdp S) Lines {
	if strings.HasPrefix(string(sdp), "m=") {
		return ""
	}
	if i := strings.Index(string(sdp), "\nm="); i >= 0 {
		return Lines(sdp[:i+1])
	}
	return Lines(sdp)
}

// Media returns the media sections in order, one for each m-line, even a malformed one.
func Media[S ~string](sdp S) iter.Seq[Section] {
	return func(yield func(Section) bool) {
		session := newSection("", Session(sdp), "sendrecv")
		for rest := string(sdp[len(session.Lines):]); rest != ""; {
			mLine, below, _ := strings.Cut(rest[len("m="):], "\n")
			s := newSection(mLine, Session(below), session.Direction)
			if rest = below[len(s.Lines):]; !yield(s) {
				return
			}
		}
	}
}

func newSection(mLine string, below Lines, direction string) Section {
	s := Section{Lines: below, Direction: direction}
	if f := strings.Fields(mLine); len(f) > 2 {
		s.Kind, s.Port, s.Proto, s.Formats = f[0], f[1], f[2], f[3:]
	} else if len(f) == 2 {
		s.Kind, s.Port = f[0], f[1]
	}
	for name, value := range below.attributes {
		if name == "mid" {
			s.Mid = strings.Clone(value)
		} else if IsDirection(name) {
			s.Direction = name
		}
	}
	return s
}

// Kinds reports whether an audio section and whether a video section satisfies match, such as Section.Sends.
func Kinds[S ~string](sdp S, match func(Section) bool) (audio, video bool) {
	for s := range Media(sdp) {
		audio = audio || s.Kind == "audio" && match(s)
		video = video || s.Kind == "video" && match(s)
	}
	return audio, video
}
