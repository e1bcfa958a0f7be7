package replay

import (
	"fmt"

	"dragoman/dialects/transcript"
)

// restoreCaptures defines the variables whose captures were dropped with a step or a value, and reports whether there were any.
func (l *Lesson) restoreCaptures() (bool, error) {
	lines, err := l.Script.RestoreCaptures()
	if err != nil {
		return false, fmt.Errorf("a client sends a value that it does not always receive: %w", err)
	}
	for _, line := range lines {
		l.notef(line, "a value is not compared, because no earlier step captures it")
	}
	return len(lines) > 0, nil
}

// newVariable returns a name that the script does not have, even if it was learned before.
func (l *Lesson) newVariable() string {
	taken := map[string]bool{}
	for i := range l.Script.Steps {
		l.Script.Steps[i].ForEachVariable(func(name string, _ transcript.Role) { taken[name] = true })
	}
	for i := 1; ; i++ {
		if name := fmt.Sprint("learned", i); !taken[name] {
			return name
		}
	}
}

// findCredentials returns the passwords and tokens that a run has used.
func findCredentials(r *Report) (values []string) {
	for i := range r.Script.Steps {
		s := &r.Script.Steps[i]
		if value, _ := r.vars[s.As].(string); s.Do == "secret" && transcript.IsCredential(s.As, value) {
			values = append(values, value)
		}
	}
	return values
}
