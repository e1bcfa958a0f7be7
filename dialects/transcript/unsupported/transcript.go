package unsupported

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"dragoman/dialects"
	"dragoman/dialects/transcript"
)

// parseTranscript also accepts a file that cannot be replayed, such as that of one client among others.
func parseTranscript(text string) (*Capture, error) {
	script, err := transcript.Read(strings.NewReader(text))
	if err != nil {
		return nil, err
	}
	c := &Capture{Dialect: script.Dialect}
	sockets := map[string]*socket{}
	for _, step := range script.Steps {
		f, err := payloadOf(&step)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", step.Line, err)
		}
		userAgent := step.Headers["User-Agent"]
		if step.Do == "dial" || sockets[step.Who] == nil {
			sockets[step.Who] = &socket{userAgent: userAgent}
			c.sockets = append(c.sockets, sockets[step.Who])
		}
		switch transcript.StepKind(&step) {
		case "send", "answer":
			if isOmitted(&step, f) {
				c.Omitted++
			}
			sockets[step.Who].frames = append(sockets[step.Who].frames, f)
		case "http":
			path, _, _ := strings.Cut(step.Path, "?")
			c.calls = append(c.calls, call{userAgent, cmp.Or(step.Method, http.MethodGet), step.Host, path, f.Data})
		}
	}
	return c, nil
}

// isOmitted reports whether the recorder has replaced a binary frame by a note, or knew none of its fields.
func isOmitted(step *transcript.Step, f dialects.Frame) bool {
	return len(f.Data) == 0 && step.Note != "" || step.Encoding != "" && string(f.Data) == "{}"
}

// payloadOf returns a step's frame or HTTP body. A decoded binary message stays JSON, which its dialect accepts too.
func payloadOf(step *transcript.Step) (f dialects.Frame, err error) {
	text, isText := step.Text.V.(string)
	switch {
	case step.Msg.Set:
		f.Data, err = transcript.EncodeJSON(fillPlaceholders(step.Msg.V))
	case step.Body.Set:
		f.Data, err = transcript.EncodeJSON(fillPlaceholders(step.Body.V))
	case isText:
		f.Data = []byte(text)
	default:
		f.Binary, f.Data = true, step.Binary
	}
	return f, err
}

// fillPlaceholders replaces objects like {"$ref":"x"} by a string. It modifies v.
func fillPlaceholders(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for key, member := range v {
			if strings.HasPrefix(key, "$") {
				return "*"
			}
			v[key] = fillPlaceholders(member)
		}
	case []any:
		for i := range v {
			v[i] = fillPlaceholders(v[i])
		}
	}
	return v
}
