package quirks

import (
	"regexp"
	"strings"
)

// These patterns match lower-case text. They err on the side of matching, because a miss fails a correct server.
var (
	// rearranging matches the names of requests that change rooms, rights or the source of a stream.
	rearranging = regexp.MustCompile(`role|permi|rights|breakout|move|waiting|switch|set_type|hangup|unpublish|unsubscribe|stop|^asnconfigure`)
	pausing     = regexp.MustCompile(`mute|pause|disable`)
	sending     = regexp.MustCompile(`^(b|use_|send|receive)?(audio|video)$`)
)

// MayStop returns the kinds of media, "audio" and "video", whose packets a client's request may stop.
func (d *Dialect) MayStop(v any) []string {
	if d.TearsDown(v) || rearranging.MatchString(strings.ToLower(d.Action(v))) {
		return kindsIn("")
	}
	return pausedKinds("", v)
}

// pausedKinds returns the kinds of media that the value of a key turns off.
func pausedKinds(key string, v any) (kinds []string) {
	switch v := v.(type) {
	case map[string]any:
		for k, item := range v {
			kinds = append(kinds, pausedKinds(strings.ToLower(k), item)...)
		}
	case []any:
		for _, item := range v {
			kinds = append(kinds, pausedKinds(key, item)...)
		}
	case bool:
		if v && pausing.MatchString(key) || !v && sending.MatchString(key) {
			return kindsIn(key)
		}
	case string:
		if text := strings.ToLower(v); pausing.MatchString(text) {
			return kindsIn(key + text)
		}
	}
	return kinds
}

// kindsIn returns the kind of media that a text names, or else both.
func kindsIn(text string) []string {
	both := []string{"audio", "video"}
	for i, kind := range both {
		if strings.Contains(text, kind) {
			return both[i : i+1]
		}
	}
	return both
}
