//go:build !race || long

package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// answers are the results of steps, without their values.
type answers map[string]answer

type answer struct {
	Status  string            `json:"status"`
	Types   map[string]string `json:"types,omitempty"` // by path, such as .rooms[].id, or by metric
	refusal string
}

// volatileFields are present or absent depending on timing and load. The OpenAPI tests cover their types.
var volatileFields = regexp.MustCompile(`\.(percent|progress|impaired_seconds|returning)\b|^\.(round_trip_ms|loss_percent)\.|^\.unreached\[|^\.peerings\[\]\.(error|since)`)

// announcedBreaks are the differences from the previous release for which the changelog has an upgrade step.
var announcedBreaks = regexp.MustCompile(`^dragoman config show -o json: \.(config\.recording|origins\.recording\.\w+) is gone$`)

var metricType = regexp.MustCompile(`(?m)^# TYPE (dragoman_\w+) (\w+)$`)

// addTypes adds the JSON types of a value and its parts. All elements of a list share one path.
func (a answer) addTypes(path string, v any) {
	kind := "null"
	switch v := v.(type) {
	case map[string]any:
		kind = "object"
		for name, field := range v {
			a.addTypes(path+"."+name, field)
		}
	case []any:
		kind = "list"
		for _, element := range v {
			a.addTypes(path+"[]", element)
		}
	case string:
		kind = "string"
	case float64:
		kind = "number"
	case bool:
		kind = "boolean"
	}
	if !volatileFields.MatchString(path) {
		kinds := append(strings.Fields(a.Types[path]), kind)
		slices.Sort(kinds)
		a.Types[path] = strings.Join(slices.Compact(kinds), " ")
	}
}

func answerOf(r stepResult) answer {
	a := answer{Status: r.status, Types: map[string]string{}}
	var v any
	if !r.accepted {
		a.refusal = strings.TrimSpace(r.status + " " + r.text + r.stderr)
	} else if json.Unmarshal([]byte(r.text), &v) == nil {
		a.addTypes("", v)
	}
	for _, m := range metricType.FindAllStringSubmatch(r.text, -1) {
		a.Types[m[1]] = m[2]
	}
	return a
}

// ask runs steps and stores their answers. It returns the last result.
func (n *installation) ask(steps ...string) (r stepResult) {
	n.Helper()
	for _, step := range steps {
		r = n.try(step)
		for step = strings.Join(strings.Fields(step), " "); n.answers[step].Status != ""; {
			step += " (again)"
		}
		n.answers[step] = answerOf(r)
	}
	return r
}

// findBreaks returns the differences that a script would notice. Additions are none.
func findBreaks(before, after answers) (found []string) {
	for _, step := range slices.Sorted(maps.Keys(before)) {
		switch was, is := before[step], after[step]; {
		case was.refusal != "":
		case is.refusal != "":
			found = append(found, step+": is refused: "+is.refusal)
		case is.Status != was.Status:
			found = append(found, fmt.Sprintf("%s: the status was %q, is %q", step, was.Status, is.Status))
		default:
			for _, change := range findTypeChanges(was.Types, is.Types) {
				found = append(found, step+": "+change)
			}
		}
	}
	return found
}

func findTypeChanges(was, is map[string]string) (found []string) {
	for _, path := range slices.Sorted(maps.Keys(was)) {
		parent := path[:max(0, strings.LastIndexAny(path, ".["))]
		switch {
		case was[path] == is[path]:
		case is[path] != "":
			found = append(found, fmt.Sprintf("%s was %s, is %s", path, was[path], is[path]))
		case path == parent || was[parent] == is[parent]: // or else the parent is reported
			found = append(found, path+" is gone")
		}
	}
	return found
}

func reportBreaks(t *testing.T, title string, was, is answers) {
	t.Helper()
	for _, found := range findBreaks(was, is) {
		if !announcedBreaks.MatchString(found) {
			t.Errorf("%s: %s", title, found)
		}
	}
}

func recordedAnswers(t *testing.T) answers {
	return parseJSON[answers](t, read(t, previousData, "answers.json"))
}

// TestPreviousAnswers compares this build with the recorded answers of the previous release. On the data of earlier
// releases, no step may be refused.
func TestPreviousAnswers(t *testing.T) {
	forEachRelease(t, func(t *testing.T, dir string) {
		all := collectAnswers(t, thisBuild, dir)
		if dir == previousData {
			reportBreaks(t, "break", recordedAnswers(t), all)
			return
		}
		for step, a := range all {
			if a.refusal != "" {
				t.Errorf("%s: is refused: %s", step, a.refusal)
			}
		}
	})
}

func TestFindBreaks(t *testing.T) {
	of := func(text string) answers {
		return answers{"step": answerOf(stepResult{accepted: text != "no", text: text})}
	}
	for is, want := range map[string]string{
		`{"a": [{"b": 2, "c": 3}]}`:     "",
		`{"a": [{"b": 1}, {"b": "1"}]}`: "step: .a[].b was number, is number string",
		`{"a": [{}]}`:                   "step: .a[].b is gone",
		`{"a": null}`:                   "step: .a was list, is null",
		`{}`:                            "step: .a is gone",
		"no":                            "step: is refused: no",
	} {
		if got := strings.Join(findBreaks(of(`{"a": [{"b": 1}]}`), of(is)), "\n"); got != want {
			t.Errorf("%s: found %q, want %q", is, got, want)
		}
	}
}
