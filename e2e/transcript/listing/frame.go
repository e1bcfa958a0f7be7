package listing

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
)

// encodeStep returns a step's frame as one line of JSON. For a step without a single frame it returns the step itself.
func encodeStep(s *transcript.Step) string {
	if s.Dir != "" && s.Msg.Set {
		return encodeFrame(s.Msg.V)
	}
	bare := *s
	bare.T, bare.Note = 0, ""
	text, _ := transcript.EncodeJSON(&bare) // a step that was decoded can be encoded
	return string(text)
}

// reorderFrame returns a frame with its type first, or unchanged if it is not JSON.
func reorderFrame(text string) string {
	v, err := transcript.DecodeJSON([]byte(text))
	if _, isObject := v.(map[string]any); err != nil || !isObject {
		return text
	}
	return encodeFrame(v)
}

// typeKeys lists the keys that hold a message's type, and then those of the objects that may hold it.
var typeKeys = strings.Fields("state type Type messageType namespace class subclass cmd operationName operationID action message event _type " +
	"payload invoke Data")

// encodeFrame returns a value as JSON. In each object, the type comes first.
func encodeFrame(v any) string {
	var b strings.Builder
	writeValue(&b, v)
	return b.String()
}

func writeValue(b *strings.Builder, v any) {
	switch v := v.(type) {
	case map[string]any:
		b.WriteByte('{')
		for i, key := range slices.SortedFunc(maps.Keys(v), compareKeys) {
			b.WriteString(when(i > 0, ","))
			writeValue(b, key)
			b.WriteByte(':')
			writeValue(b, v[key])
		}
		b.WriteByte('}')
	case []any:
		b.WriteByte('[')
		for i, item := range v {
			b.WriteString(when(i > 0, ","))
			writeValue(b, item)
		}
		b.WriteByte(']')
	default:
		text, _ := transcript.EncodeJSON(v) // a value that was decoded can be encoded
		b.Write(text)
	}
}

func compareKeys(a, b string) int {
	rank := func(key string) uint { return uint(slices.Index(typeKeys, key)) } // -1 becomes the largest
	return cmp.Or(cmp.Compare(rank(a), rank(b)), strings.Compare(a, b))
}
