package transcript

import (
	"strings"
	"testing"
)

// Freshen makes the names in a handwritten transcript unique to each run.
func TestFreshen(t *testing.T) {
	s, err := Read(strings.NewReader(`{"transcript":1,"dialect":"ahoy","title":"t","needs":[]}
{"who":"a","do":"dial","path":"/"}
{"who":"a","dir":">","msg":{"conferenceID":"r","name":"Ann","text":"r"}}
{"who":"a","dir":"<","msg":{"conferenceID":"r","member":{"name":"Ann","memberID":{"$cap":"a"}},"reason":"r"}}
`))
	if err != nil {
		t.Fatal(err)
	}
	made, err := s.Freshen()
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	if err := made.Write(&b); err != nil {
		t.Fatal(err)
	}
	const want = `{"do":"fresh","as":"made1","like":"r"}
{"do":"fresh","as":"made2","like":"Ann"}
{"who":"a","dir":">","msg":{"conferenceID":"${made1}","name":"${made2}","text":"r"}}
{"who":"a","dir":"<","msg":{"conferenceID":"${made1}","member":{"memberID":{"$cap":"a"},"name":"${made2}"},"reason":"r"}}
`
	if got := b.String(); !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s", got)
	}
	if a, b := UniqueLike("r"), UniqueLike("r"); a == b || !strings.HasPrefix(a, "r-") {
		t.Errorf("%q and %q", a, b)
	}
	const id = "session-0123abcd-89ab-4def-8123-456789abcdef"
	if got := UniqueLike(id); got == id || len(got) != len(id) || !strings.HasPrefix(got, "session-") {
		t.Errorf("an id like %s is %s", id, got)
	}
}

func TestFreshenKeepsTimesAndLines(t *testing.T) {
	made, err := readSteps(t, "", `{"who":"a","dir":">","t":1500,"msg":{"name":"Ann"}}`).Freshen()
	if err != nil || len(made.Steps) != 2 {
		t.Fatal(made, err)
	}
	for _, s := range made.Steps {
		if s.T != 1500 || s.Line != 3 {
			t.Errorf("the %s step has t %v and line %d", StepKind(&s), s.T, s.Line)
		}
	}
}
