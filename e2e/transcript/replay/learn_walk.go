package replay

import (
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/dialects/transcript"
)

// reordered stands for a received list that has the expected items in another order.
type reordered struct{}

// patternWalker traverses a pattern and the received value side by side.
type patternWalker struct {
	vars   transcript.Vars
	at     time.Time // when the value was received
	differ func(key string, was, now any) any
}

func (w *patternWalker) fits(want, got any) bool {
	return !hasMajorDiff(transcript.MatchDryRun(want, got, w.vars, w.at))
}

func (w *patternWalker) value(key string, want, got any) any {
	if p, _ := transcript.AsMatcher(want); p["$notice"] != nil || p["$votes"] != nil || w.fits(want, got) {
		return want
	}
	if p, ok := transcript.AsMatcher(want); ok {
		return w.relaxMatcher(key, p, got)
	}
	switch want := want.(type) {
	case map[string]any:
		have, ok := got.(map[string]any)
		if !ok {
			break
		}
		out := maps.Clone(want)
		for k := range want {
			if x, ok := have[k]; ok {
				out[k] = w.value(k, want[k], x)
			} else if k != "$rest" && !strings.Contains(k, "${") {
				out[k] = w.differ(k, want[k], nil)
				if !transcript.Equal(out[k], want[k]) {
					out[k] = transcript.MatcherOf("$maybe", want[k])
				}
			}
		}
		return out
	case []any:
		return w.list(key, want, got)
	}
	return w.differ(key, want, got)
}

func (w *patternWalker) list(key string, want []any, got any) any {
	have, ok := got.([]any)
	if !ok || len(have) != len(want) {
		return w.differ(key, want, got)
	}
	if heap := transcript.MatcherOf("$unordered", want); w.fits(heap, have) {
		if made := w.differ(key, want, reordered{}); transcript.Equal(made, want) {
			return want
		}
		return heap
	}
	out := slices.Clone(want)
	for i := range want {
		out[i] = w.value(key, want[i], have[i])
	}
	return out
}

// unordered compares each item of an unordered list with the most similar received item.
func (w *patternWalker) unordered(key string, want []any, got any) any {
	have, ok := got.([]any)
	if !ok || len(have) != len(want) {
		return w.differ(key, transcript.MatcherOf("$unordered", want), got)
	}
	out, have := slices.Clone(want), slices.Clone(have)
	for i := range want {
		distances := make([]int, len(have))
		for j := range have {
			distances[j] = len(transcript.MatchDryRun(want[i], have[j], w.vars, w.at))
		}
		best := slices.Index(distances, slices.Min(distances))
		out[i] = w.value(key, want[i], have[best])
		have = slices.Delete(have, best, best+1)
	}
	return transcript.MatcherOf("$unordered", out)
}

// relaxMatcher loosens a matcher that does not match.
func (w *patternWalker) relaxMatcher(key string, p map[string]any, got any) any {
	text, _ := got.(string)
	if inner, ok := p["$json"]; ok {
		if v, err := transcript.DecodeJSON([]byte(text)); err == nil {
			return transcript.MatcherOf("$json", w.value(key, inner, v))
		}
	}
	if items, ok := p["$unordered"].([]any); ok && len(p) == 1 {
		return w.unordered(key, items, got)
	}
	wish, ok := p["$sdp"].(map[string]any)
	meaning, err := transcript.Meaning(text)
	if !ok || err != nil {
		return w.differ(key, p, got)
	}
	out, loose := maps.Clone(p), maps.Clone(wish)
	for k, v := range wish {
		if !w.fits(v, meaning[k]) && !transcript.Equal(w.differ(key, v, meaning[k]), v) {
			delete(loose, k)
		}
	}
	out["$sdp"] = loose
	return out
}
