package documents

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// example is a line of testdata/examples: one example in the document from which the users of an
// old server know its protocol.
type example struct {
	Example string // where it is in the document
	// Step has the members of the example, as a step of a transcript would. A * stands for any
	// value, or inside a text or a key for any characters.
	Step   any
	In     string // the transcript with such a step, below the dialect's testdata
	Reason string // or why there is none
	Note   string // where the step differs from the document
}

// TestExamples: each example is a step of the transcript that the list names. One that is listed
// with a reason instead is in no transcript.
func TestExamples(t *testing.T) {
	for dialect, count := range map[string]int{"ahoy": 26, "asn": 23, "k3k": 59, "nkmedia": 11, "spreed": 54} {
		examples := readLines[example](t, filepath.Join("testdata/examples", dialect+".jsonl"))
		if len(examples) != count {
			t.Errorf("%s: %d examples, want %d", dialect, len(examples), count)
		}
		transcripts := stepsByFile(t, filepath.Join("../../dialects", dialect, "testdata"))
		for _, e := range examples {
			if (e.In == "") == (e.Reason == "") {
				t.Errorf("%s, %s: give either a transcript or a reason", dialect, e.Example)
			}
			if e.In != "" && !covers([]any{e.Step}, transcripts[e.In]) {
				t.Errorf("%s, %s: %s has no step with %v", dialect, e.Example, e.In, e.Step)
			}
			for name, steps := range transcripts {
				if e.Reason != "" && covers([]any{e.Step}, steps) {
					t.Errorf("%s, %s: it is a step of %s: name that instead of a reason", dialect, e.Example, name)
				}
			}
		}
	}
}

func TestCovers(t *testing.T) {
	var want any
	json.Unmarshal([]byte(`{"a":"*","b":[{"c":"x*"}],"d":null}`), &want)
	for text, ok := range map[string]bool{
		`{"a":1,"b":{"$unordered":[1,{"c":"xy"}]},"d":null,"e":1}`: true,
		`{"a":{"$absent":true},"b":[{"c":"x"}],"d":null}`:          false,
		`{"a":1,"b":[{"c":"yx"}],"d":null}`:                        false,
		`{"a":1,"b":{"$any":true},"d":null}`:                       false,
		`{"a":1,"b":[{"c":"x"}],"$rest":true}`:                     false,
	} {
		var got any
		if err := json.Unmarshal([]byte(text), &got); err != nil || covers(want, got) != ok {
			t.Errorf("%s: want %t (%v)", text, ok, err)
		}
	}
}

func readLines[T any](t *testing.T, name string) (all []T) {
	t.Helper()
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for d := json.NewDecoder(f); d.More(); {
		var v T
		if err := d.Decode(&v); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		all = append(all, v)
	}
	return all
}

// stepsByFile reads the transcripts of a dialect. Each frame of an "any_order" is a step.
func stepsByFile(t *testing.T, dir string) map[string][]any {
	all := map[string][]any{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".jsonl" {
			return err
		}
		for _, step := range readLines[map[string]any](t, filepath.Join(dir, name)) {
			all[name] = append(all[name], step)
			frames, _ := step["any_order"].([]any)
			for _, msg := range frames {
				all[name] = append(all[name], map[string]any{"dir": "<", "msg": msg})
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// covers reports whether a part of a step spells out all that is wanted. "$rest" does not count.
func covers(want, got any) bool {
	object, isObject := got.(map[string]any)
	if object["$absent"] != nil || object["$maybe"] != nil {
		return false
	}
	switch want := want.(type) {
	case string:
		text, ok := got.(string)
		return want == "*" || ok && globs(want, text)
	case []any:
		items, _ := got.([]any)
		if isObject {
			items, _ = object["$unordered"].([]any)
		}
		return !slices.ContainsFunc(want, func(w any) bool {
			return !slices.ContainsFunc(items, func(g any) bool { return covers(w, g) })
		})
	case map[string]any:
		for pattern, w := range want {
			found := false
			for key, g := range object {
				found = found || globs(pattern, key) && covers(w, g)
			}
			if !found {
				return false
			}
		}
		return isObject
	}
	return want == got
}

func globs(pattern, text string) bool {
	if !strings.Contains(pattern, "*") {
		return pattern == text
	}
	return regexp.MustCompile("(?s)^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$").MatchString(text)
}
