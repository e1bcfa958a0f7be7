package transcript

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dragoman/bridge/sdpscan"
	"dragoman/dialects/ahoy/percent"
)

// section is one m-line and its attributes.
type section struct{ sdpscan.Section }

// parseSDP returns the media sections of an SDP. It checks only the first line and the m-lines.
func parseSDP(text string) (sections []section, err error) {
	if !strings.HasPrefix(text, "v=") {
		return nil, errors.New("SDP does not start with v=")
	}
	for line := range strings.Lines(text) {
		if media, ok := strings.CutPrefix(line, "m="); ok && len(strings.Fields(media)) < 3 {
			return nil, fmt.Errorf("invalid m-line %q", strings.TrimRight(line, "\r\n"))
		}
	}
	for s := range sdpscan.Media(text) {
		sections = append(sections, section{s})
	}
	return sections, nil
}

// direction returns the section's own direction, regardless of the session's, or "rejected".
func (s section) direction() string {
	if s.Port == "0" && !s.Has("bundle-only") {
		return "rejected"
	}
	for _, d := range []string{"sendonly", "recvonly", "inactive"} {
		if s.Has(d) {
			return d
		}
	}
	return "sendrecv"
}

// codecs returns the names of the negotiated media codecs, without RTX, RED, FEC, DTMF and comfort noise.
func (s section) codecs() (names []string) {
	for _, f := range s.Formats {
		name, _ := s.codec(f)
		switch strings.ToLower(name) {
		case "", "rtx", "red", "ulpfec", "flexfec-03", "telephone-event", "cn":
			continue
		}
		names = append(names, name)
	}
	return names
}

// codec returns name and full mapping of a payload type.
func (s section) codec(format string) (name, mapping string) {
	for _, m := range s.Values("rtpmap") {
		if pt, enc, _ := strings.Cut(m, " "); pt == format {
			name, _, _ = strings.Cut(enc, "/")
			return name, enc
		}
	}
	return "", ""
}

// streams returns the MediaStream ids of the section (RFC 8830).
func (s section) streams() (ids []string) {
	msids := s.Values("msid")
	for _, m := range s.Values("ssrc") {
		_, msid, _ := strings.Cut(m, " msid:")
		msids = append(msids, msid)
	}
	for _, msid := range msids {
		if id, _, _ := strings.Cut(strings.TrimSpace(msid), " "); id != "" && id != "-" {
			ids = append(ids, id)
		}
	}
	return ids
}

func (s section) bandwidth(kind string) (n int) {
	for l := range strings.Lines(string(s.Lines)) {
		if v, ok := strings.CutPrefix(l, "b="+kind+":"); ok {
			n, _ = strconv.Atoi(strings.TrimSpace(v))
		}
	}
	return n
}

// Meaning summarizes SDP as the object that a $sdp pattern is compared with:
//
//	escaped      whether it was percent-escaped like JavaScript's escape
//	type         "offer" if any a=setup is actpass, else "answer", or "" without a=setup
//	kinds        the m-lines in order: ["audio","video","application"]
//	audio, video, application
//	             direction of the first m-line of the kind, "rejected" for port 0, "none" without one
//	screen       direction of the second video m-line, absent without one
//	codecs       names in order of preference, without RTX, RED and FEC: ["opus","VP8"]
//	candidates   number of a=candidate lines
//	bandwidth    b=AS of the video in kbit/s, 0 if absent; tias: b=TIAS in bit/s
//	stream       the only MediaStream ID, "" if there are none or several; streams: their number
//	mids, setup, proto, feedback (of the video), extensions (URIs), bundle, lite, simulcast, fingerprint, channels
func Meaning(text string) (map[string]any, error) {
	plain := Unescape(text)
	sections, err := parseSDP(plain)
	if err != nil {
		return nil, err
	}
	all, session := sdpscan.Lines(plain), sdpscan.Session(plain)
	setup := all.Values("setup")
	m := map[string]any{
		"escaped": plain != text, "type": "", "setup": all.Value("setup"),
		"audio": "none", "video": "none", "application": "none",
		"candidates":  number(len(all.Values("candidate"))),
		"bundle":      slices.ContainsFunc(session.Values("group"), isBundle),
		"lite":        session.Has("ice-lite"),
		"simulcast":   all.Has("simulcast"),
		"fingerprint": all.Has("fingerprint"),
		"bandwidth":   number(0), "tias": number(0), "proto": "", "channels": false,
	}
	switch {
	case slices.Contains(setup, "actpass"):
		m["type"] = "offer"
	case len(setup) > 0:
		m["type"] = "answer"
	}
	addSections(m, sections)
	return m, nil
}

func addSections(m map[string]any, sections []section) {
	var kinds, codecs, mids, streams, feedback, extensions []string
	for i, s := range sections {
		kinds, mids = append(kinds, s.Kind), append(mids, s.Value("mid"))
		if i == 0 {
			m["proto"] = s.Proto
		}
		if m[s.Kind] == "none" {
			m[s.Kind] = s.direction()
		} else if _, more := m["screen"]; s.Kind == "video" && !more {
			m["screen"] = s.direction()
		}
		m["channels"] = m["channels"] == true || s.Kind == "application" && s.Port != "0"
		codecs = appendNew(codecs, s.codecs())
		streams = appendNew(streams, s.streams())
		for _, e := range s.Values("extmap") {
			if _, uri, ok := strings.Cut(e, " "); ok {
				uri, _, _ = strings.Cut(uri, " ")
				extensions = appendNew(extensions, []string{uri})
			}
		}
		if s.Kind == "video" {
			m["bandwidth"], m["tias"] = number(s.bandwidth("AS")), number(s.bandwidth("TIAS"))
			for _, f := range s.Values("rtcp-fb") {
				_, what, _ := strings.Cut(f, " ")
				feedback = appendNew(feedback, []string{strings.TrimSpace(what)})
			}
		}
	}
	m["stream"] = ""
	if len(streams) == 1 {
		m["stream"] = streams[0]
	}
	m["streams"] = number(len(streams))
	m["kinds"], m["mids"], m["codecs"] = list(kinds), list(mids), list(codecs)
	m["feedback"], m["extensions"] = list(feedback), list(extensions)
}

func isBundle(group string) bool { return strings.HasPrefix(group, "BUNDLE") }

func number(n int) json.Number { return json.Number(strconv.Itoa(n)) }

func appendNew(to, from []string) []string {
	for _, s := range from {
		if !slices.Contains(to, s) {
			to = append(to, s)
		}
	}
	return to
}

func list(texts []string) []any {
	l := make([]any, len(texts))
	for i, s := range texts {
		l[i] = s
	}
	return l
}

// Unescape reverses JavaScript's escape for text that starts with an escaped "v=". Other text is returned
// unchanged (dialects/ahoy/PROTOCOL.md 7.1).
func Unescape(text string) string {
	if len(text) < 4 || !strings.EqualFold(text[:4], "v%3D") {
		return text
	}
	latin1 := make([]rune, len(text)) // an unescaped byte is one character
	for i := range latin1 {
		latin1[i] = rune(text[i])
	}
	return percent.Unescape(string(latin1))
}

// Escape is equivalent to JavaScript's escape.
func Escape(text string) string { return percent.Escape(text) }
