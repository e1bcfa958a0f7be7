package record

import (
	"regexp"
	"strings"

	"dragoman/dialects/transcript"
)

// whipURL splits a WHIP or WHEP URL into the endpoint and the remaining path, which holds a stream key or identifies
// a session. Both are credentials. /w/ is the endpoint of LiveKit's Ingress.
var whipURL = regexp.MustCompile(`^([^?]*?/(?:w|wh[ie]p/[^/?]+)/)([^?]+)$`)

// whipPath returns the template of a request path that has WHIP credentials, or false for any other path.
func (g *generalizer) whipPath(path string) (string, bool) {
	m := whipURL.FindStringSubmatch(path)
	if m == nil {
		return "", false
	}
	parts := strings.Split(m[2], "/")
	for i, part := range parts {
		parts[i] = g.secret([]string{"stream_key"}, part)
	}
	return g.insertPlaceholders(m[1]) + strings.Join(parts, "/"), true
}

// whipLocationPattern returns the pattern that captures the URL of a WHIP session, or false for any other URL.
func (g *generalizer) whipLocationPattern(location string) (any, bool) {
	m := whipURL.FindStringSubmatch(location)
	if m == nil {
		return nil, false
	}
	parts := strings.Split(m[2], "/")
	for i, part := range parts {
		parts[i] = "[^/]*"
		if _, known := g.known.get(transcript.KeyOf(part)); !known && part != "" {
			name := g.newVarName("session")
			g.known.put(transcript.KeyOf(part), variable{name: name, secret: true})
			parts[i] = "(?P<" + name + ">[^/]+)"
		}
	}
	return transcript.MatcherOf("$re", ".*/"+strings.Join(parts, "/")), true
}
