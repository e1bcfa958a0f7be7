package listing

import "dragoman/dialects/transcript"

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

// encodeFrame returns a value as JSON. In each object, the type comes first.
func encodeFrame(v any) string {
	text, _ := transcript.Value{Set: true, V: v}.MarshalJSON() // a value that was decoded can be encoded
	return string(text)
}
