package transcripttest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
)

// A Fault is an edit of a transcript that a correct server does not satisfy.
type Fault struct {
	Script *transcript.Script // the edited copy
	Lines  []int              // the edited ones
	What   string
}

// Plant changes a value, a name or the order in one of a script's expectations. ok is false if it has found none to change.
func Plant(s *transcript.Script, random *rand.Rand) (f Fault, ok bool) {
	const attempts = 100
	edits := []func(*Fault, int, *rand.Rand) string{changeValue, changeValue, renameField, renameVariable, changeClient, swapFrames}
	for range attempts {
		edited, err := transcript.Clone(s)
		if err != nil {
			break
		}
		i := random.IntN(len(s.Steps))
		if edited.Steps[i].Dir != "<" && edited.Steps[i].Expect == nil {
			continue
		}
		f = Fault{Script: edited, Lines: []int{edited.Steps[i].Line}}
		if f.What = edits[random.IntN(len(edits))](&f, i, random); f.What != "" {
			return f, true
		}
	}
	return Fault{}, false
}

// IsMarked reports whether the first difference of a failed replay, or its error, names an edited line.
func (f Fault) IsMarked(r *replay.Report) bool {
	return slices.ContainsFunc(f.Lines, func(line int) bool {
		if r.Err != nil {
			return strings.HasPrefix(r.Err.Error(), fmt.Sprintf("line %d:", line))
		}
		return r.First() != nil && r.First().Line == line
	})
}

// A member is a field of an object in a pattern.
type member struct {
	object map[string]any
	key    string
}

// pickMember returns a random field that fits, outside of matchers whose content is not compared literally.
func pickMember(s *transcript.Step, random *rand.Rand, fits func(key string, v any) bool) (m member, ok bool) {
	var all []member
	var walk func(v any)
	walk = func(v any) {
		list, _ := v.([]any)
		for _, item := range list {
			walk(item)
		}
		object, _ := v.(map[string]any)
		for _, key := range slices.Sorted(maps.Keys(object)) {
			if fits(key, object[key]) {
				all = append(all, member{object, key})
			}
			if key != "$maybe" {
				walk(object[key])
			}
		}
	}
	for _, v := range append([]transcript.Value{s.Msg}, s.AnyOrder...) {
		walk(v.V)
	}
	if s.Expect != nil {
		walk(s.Expect.Body.V)
	}
	if len(all) == 0 {
		return member{}, false
	}
	return all[random.IntN(len(all))], true
}

// alter returns another value of the same type, or nil if v is no string, number or boolean.
func alter(v any) any {
	switch v := v.(type) {
	case string:
		return v + "x"
	case bool:
		return !v
	case json.Number:
		n, _ := v.Float64()
		return json.Number(fmt.Sprintf("%.0f", n+7))
	}
	return nil
}

func isLiteral(key string, v any) bool { return !strings.HasPrefix(key, "$") && alter(v) != nil }

func changeValue(f *Fault, i int, random *rand.Rand) string {
	m, ok := pickMember(&f.Script.Steps[i], random, isLiteral)
	if !ok {
		return ""
	}
	m.object[m.key] = alter(m.object[m.key])
	return fmt.Sprintf("%s becomes %v", m.key, m.object[m.key])
}

func renameField(f *Fault, i int, random *rand.Rand) string {
	m, ok := pickMember(&f.Script.Steps[i], random, isLiteral)
	if !ok {
		return ""
	}
	m.object[m.key+"x"] = m.object[m.key]
	delete(m.object, m.key)
	return "the field " + m.key + " is misspelled"
}

func renameVariable(f *Fault, i int, random *rand.Rand) string {
	m, ok := pickMember(&f.Script.Steps[i], random, func(key string, _ any) bool { return key == "$ref" })
	if !ok {
		return ""
	}
	m.object[m.key] = alter(m.object[m.key])
	return fmt.Sprint("a variable is misspelled as ", m.object[m.key])
}

func changeClient(f *Fault, i int, _ *rand.Rand) string {
	s := &f.Script.Steps[i]
	if s.Dir != "<" {
		return ""
	}
	s.Who += "x"
	return "the client is misspelled"
}

// swapFrames exchanges two consecutive frames of a client, if the script requires their order.
func swapFrames(f *Fault, i int, _ *rand.Rand) string {
	steps := f.Script.Steps
	isOrdered := func(s *transcript.Step) bool { return s.Dir == "<" && s.Msg.Set && !s.Free && s.T == 0 }
	if i+1 == len(steps) || !isOrdered(&steps[i]) || !isOrdered(&steps[i+1]) || steps[i].Who != steps[i+1].Who {
		return ""
	}
	a, b := &steps[i], &steps[i+1]
	if transcript.Equal(a.Msg.V, b.Msg.V) {
		return ""
	}
	a.Msg, b.Msg, f.Lines = b.Msg, a.Msg, append(f.Lines, b.Line)
	return "two frames are swapped"
}

// Faults plants n faults in the transcripts of a directory, and plays them as Dir does, but with the tolerance of the
// replay command. Each must fail, and 95 % must do so first in the edited line.
func Faults(t *testing.T, dir string, n int, newWorld func(t *testing.T) replay.World) {
	t.Helper()
	names, unmarked := files(t, dir), 0
	for seed, planted := uint64(0), 0; planted < n; seed++ {
		random := rand.New(rand.NewPCG(seed, 0))
		name := names[random.IntN(len(names))]
		s, err := transcript.Load(name)
		if err != nil {
			t.Fatal(err)
		}
		f, ok := Plant(s, random)
		if !ok {
			continue
		}
		planted++
		inWorld(t, name, newWorld, func(t *testing.T, w replay.World) {
			r := replay.Try(t.Context(), f.Script, w, replay.Options{})
			if r.Same() {
				t.Errorf("seed %d: the replay passes, although in line %d %s", seed, f.Lines[0], f.What)
			} else if !f.IsMarked(r) {
				unmarked++
				t.Logf("seed %d: in line %d %s, but the first difference is: %v", seed, f.Lines[0], f.What, r.Failure())
			}
		})
	}
	if unmarked*20 > n {
		t.Errorf("%d of %d faults were marked in another line", unmarked, n)
	}
}
