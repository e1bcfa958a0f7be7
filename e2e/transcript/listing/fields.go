package listing

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
)

// Limits of a sentence, in characters. The frame has the rest.
const (
	maxValue  = 120
	maxFields = 100
)

// A field is a value of a message that is neither an object nor a list.
type field struct {
	path, key string
	value     string // formatted
	isEmpty   bool
}

// flatten returns the fields of a resolved message, without secrets, irrelevant values and matchers other than SDP.
func flatten(d *quirks.Dialect, msg any) []field { return appendFields(nil, d, nil, "", msg) }

func appendFields(all []field, d *quirks.Dialect, keys []string, path string, v any) []field {
	if class := d.Member(keys...); class == quirks.Secret || class == quirks.Passing {
		return all
	}
	switch v := v.(type) {
	case map[string]any:
		if f, ok := condense(path, v); ok {
			return append(all, f)
		}
		for _, k := range slices.Sorted(maps.Keys(v)) {
			if !strings.HasPrefix(k, "$") {
				all = appendFields(all, d, append(keys, k), path+"."+k, v[k])
			}
		}
		if inner, ok := v["$json"]; ok {
			return appendFields(all, d, keys, path, inner)
		}
		return all
	case []any:
		for i, item := range v {
			all = appendFields(all, d, keys, path+"["+strconv.Itoa(i), item)
		}
		return all
	}
	return append(all, newField(keys, path, v))
}

func newField(keys []string, path string, v any) field {
	text, _ := v.(string)
	f := field{path, "value", formatValue(v), v == nil || v == "" || text == "(time)" || strings.HasPrefix(text, "${")}
	if len(keys) > 0 {
		f.key = keys[len(keys)-1]
	}
	return f
}

// condense returns one field for SDP, or for a LiveKit track.
func condense(path string, m map[string]any) (f field, ok bool) {
	if m["$sdp"] != nil {
		kind := lkview.Text(m["$sdp"], "type")
		return field{path: path, key: "SDP", value: kind, isEmpty: kind == ""}, true
	}
	muted, ok := m["muted"].(bool)
	source := strings.ToLower(lkview.Text(m, "source"))
	return field{path: source, key: source, value: cmp.Or(when(muted, "muted"), "on")}, ok && source != ""
}

// isEnvelope reports whether a field only frames a message, or relates a response to its request.
func (f field) isEnvelope() bool {
	_, err := strconv.Atoi(f.value)
	return slices.Contains([]string{"_type", "transactionID", "invokeID", "invokedID", "tid", "Iid", "Mid", "cid"}, f.key) || f.key == "id" && err == nil
}

// rank orders the fields of a summary: names and texts tell a reader more than flags and the items of lists.
func (f field) rank() int {
	switch {
	case strings.Contains(f.path, "["):
		return 2
	case f.value == "true" || f.value == "false":
		return 1
	}
	return 0
}

// summarize returns the name of a message, followed by its first fields.
func summarize(d *quirks.Dialect, name string, msg any) string {
	name = strings.Trim(name, "/")
	words := strings.Split(name, "/")
	fields := slices.DeleteFunc(flatten(d, msg), func(f field) bool {
		repeatsName := slices.Contains(words, f.value) || name != "" && slices.Contains([]string{"operationID", "class", "cmd"}, f.key)
		return f.isEmpty || f.isEnvelope() || repeatsName
	})
	slices.SortStableFunc(fields, func(a, b field) int { return a.rank() - b.rank() })
	return cmp.Or(shorten(name), "a frame") + when(len(fields) > 0, ": "+formatFields(fields))
}

func formatFields(fields []field) string {
	var b strings.Builder
	seen := map[string]bool{}
	for _, f := range fields {
		text := shorten(f.key) + "=" + f.value
		if seen[text] {
			continue
		}
		if b.Len() > 0 && utf8.RuneCountInString(b.String()+text) > maxFields {
			return b.String() + " …"
		}
		b.WriteString(when(b.Len() > 0, " ") + text)
		seen[text] = true
	}
	return b.String()
}

// formatValue returns a value as JSON, but a single word without quotation marks.
func formatValue(v any) string {
	text, ok := v.(string)
	if !ok {
		return shorten(transcript.Show(v))
	}
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return !unicode.In(r, unicode.L, unicode.N) && !strings.ContainsRune("-_./:", r) }) {
		return quote(text)
	}
	return shorten(text)
}

func quote(text string) string { return `"` + strings.ReplaceAll(shorten(text), `"`, `\"`) + `"` }

func shorten(text string) string {
	count := 0
	for i := range text {
		if count++; count > maxValue {
			return text[:i] + "…"
		}
	}
	return text
}
