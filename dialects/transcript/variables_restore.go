package transcript

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// RestoreCaptures repairs a script that has lost the capture of a variable, and returns the lines that it has changed.
// The first $ref of an expectation becomes the capture, and an earlier text or key with the variable is no longer checked.
// It returns an error if a client sends the variable before that.
func (s *Script) RestoreCaptures() (lines []int, err error) {
	defined := definitions{}
	for i := range s.Steps {
		defined.count(&s.Steps[i], 1)
	}
	for _, isIgnore := range []bool{false, true} { // the pattern of an ignore step captures nothing
		for i := range s.Steps {
			step := &s.Steps[i]
			if (step.Do == "ignore") != isIgnore || defined.findMissing(step) == "" {
				continue
			}
			step.editPatterns(defined.restore)
			lines = append(lines, step.Line)
			if name := defined.findMissing(step); name != "" && err == nil {
				err = fmt.Errorf("line %d: %w %q", step.Line, ErrUndefined, name)
			}
		}
	}
	return lines, err
}

// definitions holds the number of places that define each variable.
type definitions map[string]int

func (d definitions) count(s *Step, change int) {
	s.ForEachVariable(func(name string, role Role) {
		if role.Defines() {
			d[name] += change
		}
	})
}

// findMissing returns an undefined variable that a step uses, or "".
func (d definitions) findMissing(s *Step) (missing string) {
	s.ForEachVariable(func(name string, role Role) {
		if role == Used && d[name] == 0 && !IsPredefined(name) {
			missing = name
		}
	})
	return missing
}

func stepWith(v any) *Step { return &Step{Body: Value{true, v}} }

func (d definitions) isBroken(v any) bool { return d.findMissing(stepWith(v)) != "" }

// restore returns a pattern without undefined variables.
func (d definitions) restore(pattern any) any {
	switch p := pattern.(type) {
	case string:
		if d.isBroken(p) {
			return MatcherOf("$any", true)
		}
	case []any:
		return mapItems(p, d.restore)
	case map[string]any:
		return d.restoreObject(p)
	}
	return pattern
}

func (d definitions) restoreObject(p map[string]any) map[string]any {
	out := map[string]any{}
	for _, key := range slices.Sorted(maps.Keys(p)) {
		member, name := map[string]any{key: p[key]}, Stringify(p["$ref"])
		switch isBroken := (key == "$ref" || key == "$re") && d.isBroken(member); {
		case isBroken && len(p) == 1 && key == "$ref" && !strings.Contains(name, ":"):
			d[name]++
			out["$cap"] = name
		case isBroken:
			d.count(stepWith(member), -1)
			out["$any"] = true
		case d.isBroken(key):
			d.count(stepWith(member), -1)
			out["$rest"] = true
		default:
			out[key] = d.restore(p[key])
		}
	}
	return out
}
