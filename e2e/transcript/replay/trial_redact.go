package replay

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

const (
	shortestSecret  = 4        // shorter values occur by chance
	maxArrivedBytes = 64 << 10 // of one frame in Finding.Arrived
)

// inlineSecret matches the credentials that a server puts into text: ICE passwords, JWTs, and the codes and keys of links.
var inlineSecret = regexp.MustCompile(`(a=ice-pwd:)[\w+/]+|eyJ[\w-]+\.[\w-]+\.[\w-]+|((?i:[?&#;]|\\u0026)\w*(?i:code|key|token|invite|password|secret)\w*=)[\w%.~-]+`)

// redact fills in the received frames of a finding, and replaces its secrets: the supplied ones, because a server's error
// may quote the request, and those that the server has issued.
func (t *trial) redact(f *Finding) {
	secrets := maps.Clone(t.secrets)
	for _, x := range f.frames {
		findSecrets(t.quirksOf(f.Who), nil, x.value, secrets)
	}
	var pairs []string
	for _, value := range slices.SortedFunc(maps.Keys(secrets), func(a, b string) int { return cmp.Compare(len(b), len(a)) }) {
		if name := "${" + secrets[value] + "}"; len(value) >= shortestSecret {
			encoded, _ := transcript.EncodeJSON(value) // a string has an encoding
			pairs = append(pairs, value, name, strings.Trim(string(encoded), `"`), name)
		}
	}
	replacer := strings.NewReplacer(pairs...)
	replace := func(s string) string { return inlineSecret.ReplaceAllString(replacer.Replace(s), "$1$2(secret)") }
	for _, x := range f.frames {
		if f.Got == x.String() { // it may end within a secret
			f.Got = transcript.Shorten(replace(x.whole()))
		}
		if !f.Minor || t.meeting == nil {
			f.Arrived = append(f.Arrived, truncate(replace(x.whole())))
		}
	}
	f.Want, f.Got, f.Cause, f.frames = replacer.Replace(f.Want), replace(f.Got), replacer.Replace(f.Cause), nil
	for i, d := range f.Differences {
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
