package transcript

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"dragoman/config/textfile"
)

// maxUTF16 is the size limit of a transcript in UTF-16, which is decoded as a whole, in bytes.
const maxUTF16 = 256 << 20

// Load reads and validates a transcript file. It reads UTF-8 line by line, so a file of another kind fails at its start.
func Load(name string) (*Script, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := textfile.NewReader(f, name, maxUTF16)
	if err != nil {
		return nil, err
	}
	s, err := Read(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return s, nil
}

// A Spoken is a frame that a transcript sends or expects, or an HTTP request.
type Spoken struct {
	Sent bool // sent by the client
	Who  string
	Msg  any    // the expected pattern or the sent message; nil for text, binary and HTTP
	Text string // of a text frame
	HTTP *Step  // the request; nil for a frame
}

// Types counts the sent and expected messages in the transcripts of a directory, grouped by the result of key,
// usually the message type. The empty key is not counted.
func Types(dir string, key func(Spoken) string) (sent, heard map[string]int, err error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	if err == nil && len(names) == 0 {
		err = errors.New("no transcripts in " + dir)
	}
	sent, heard = map[string]int{}, map[string]int{}
	for _, name := range names {
		s, loadErr := Load(name)
		if loadErr != nil {
			return nil, nil, loadErr
		}
		for _, f := range s.messages() {
			counts := heard
			if f.Sent {
				counts = sent
			}
			if k := key(f); k != "" {
				counts[k]++
			}
		}
	}
	return sent, heard, err
}

// messages returns all frames and requests of a script.
func (s *Script) messages() (all []Spoken) {
	for i := range s.Steps {
		step := &s.Steps[i]
		switch StepKind(step) {
		case "send", "hear":
			text, _ := step.Text.V.(string)
			f := Spoken{Sent: step.Dir == ">", Who: step.Who, Msg: step.Msg.V, Text: text}
			if step.AnyOrder == nil {
				all = append(all, f)
			}
			for _, v := range step.AnyOrder {
				f.Msg = v.V
				all = append(all, f)
			}
		case "http":
			all = append(all, Spoken{Sent: true, Who: step.Who, HTTP: step})
		}
	}
	return all
}

// Missing returns the wanted types that have no count, sorted.
func Missing(counts map[string]int, want ...string) []string {
	missing := slices.DeleteFunc(slices.Clone(want), func(w string) bool { return counts[w] != 0 })
	return slices.Compact(slices.Sorted(slices.Values(missing)))
}
