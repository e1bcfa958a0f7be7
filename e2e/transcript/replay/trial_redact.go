package replay

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

const (
	shortestSecret  = 4        // shorter values occur by chance
	maxArrivedBytes = 64 << 10 // of one frame in Finding.Arrived
	maxCutBytes     = 512      // at least what transcript.Shorten leaves of a text
)

// inlineSecret matches the credentials that a server puts into text: ICE passwords, JWTs, and the codes and keys of links.
// A JWT may be cut off.
var inlineSecret = regexp.MustCompile(`(a=ice-pwd:)[\w+/]+|eyJ[\w-]+\.[\w-]+(?:\.[\w-]+|\.?…)|((?i:[?&#;]|\\u0026)\w*(?i:code|key|token|invite|password|secret)\w*=)[\w%.~-]+`)

// cookieValue matches the start of a Set-Cookie header in a transcript.Difference.
var cookieValue = regexp.MustCompile(`^("[^=;"]+=)[^;"]+`)

// cutMark follows a text that transcript.Shorten has cut.
const cutMark = "… ("

// noteIssued stores the secrets of a server's message, because later findings may quote them.
func (t *trial) noteIssued(who string, msg any) { findSecrets(t.quirksOf(who), nil, msg, t.secrets) }

// newRedactor returns a function that replaces secrets, given as names by value, with placeholders.
func newRedactor(secrets map[string]string) func(string) string {
	var pairs []string
	for _, value := range slices.SortedFunc(maps.Keys(secrets), func(a, b string) int { return cmp.Compare(len(b), len(a)) }) {
		if name := "${" + secrets[value] + "}"; len(value) >= shortestSecret {
			encoded, _ := transcript.EncodeJSON(value) // a string has an encoding
			pairs = append(pairs, value, name, string(encoded[1:len(encoded)-1]), name, url.QueryEscape(value), name)
		}
	}
	replacer := strings.NewReplacer(pairs...)
	return func(s string) string {
		s = replacer.Replace(s)
		cut := strings.LastIndex(s, cutMark)
		for start := max(0, cut-maxCutBytes); start <= cut-shortestSecret; start++ {
			if i := slices.IndexFunc(pairs, func(p string) bool { return strings.HasPrefix(p, s[start:cut]) }); i%2 == 0 {
				return s[:start] + pairs[i+1] + s[cut:]
			}
		}
		return s
	}
}

// redact fills in the received frames of a finding, and replaces its secrets: the supplied ones, because a server's error
// may quote the request, and those that the server has issued.
func (t *trial) redact(f *Finding) {
	secrets := maps.Clone(t.secrets)
	for _, x := range f.frames {
		findSecrets(t.quirksOf(f.Who), nil, x.value, secrets)
	}
	replaceKnown := newRedactor(secrets)
	replace := func(s string) string { return inlineSecret.ReplaceAllString(replaceKnown(s), "$1$2(secret)") }
	for _, x := range f.frames {
		if f.Got == x.String() { // it may end within a secret
			f.Got = transcript.Shorten(replace(x.whole()))
		}
		if !f.Minor || t.meeting == nil {
			f.Arrived = append(f.Arrived, truncate(replace(x.whole())))
		}
	}
	f.Want, f.Got, f.Cause, f.frames = replaceKnown(f.Want), replace(f.Got), replaceKnown(f.Cause), nil
	for i, d := range f.Differences {
		if strings.EqualFold(d.Path, "header Set-Cookie") {
			d.Got = cookieValue.ReplaceAllString(d.Got, "$1(secret)")
		}
		f.Differences[i].Want, f.Differences[i].Got = replace(d.Want), replace(d.Got)
	}
}

// findSecrets adds the secret strings of a message to a map of their names by value.
func findSecrets(d *quirks.Dialect, path []string, v any, into map[string]string) {
	switch v := v.(type) {
	case map[string]any:
		for key, x := range v {
			findSecrets(d, append(slices.Clip(path), key), x, into)
		}
	case []any:
		for _, x := range v {
			findSecrets(d, path, x, into)
		}
	case string:
		if into[v] == "" && d.Member(path...) == quirks.Secret {
			into[v] = path[len(path)-1]
		}
		if strings.HasPrefix(v, `{"`) {
			nested, _ := transcript.DecodeJSON([]byte(v)) // nil for other text
			findSecrets(d, nil, nested, into)
		}
	}
}

// whole returns the frame as JSON if possible, and otherwise in short form.
func (x *receivedFrame) whole() string {
	if data, err := transcript.EncodeJSON(x.value); err == nil && x.bad == nil {
		return string(data)
	}
	return x.String()
}

func truncate(frame string) string {
	if len(frame) <= maxArrivedBytes {
		return frame
	}
	return fmt.Sprintf("%s… (%d bytes)", strings.ToValidUTF8(frame[:maxArrivedBytes], ""), len(frame))
}
