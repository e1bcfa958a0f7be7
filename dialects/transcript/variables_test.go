package transcript

import (
	"errors"
	"maps"
	"strings"
	"testing"
)

func readSteps(t *testing.T, lines ...string) *Script {
	t.Helper()
	s, err := Read(strings.NewReader(`{"transcript":1,"dialect":"ahoy"}` + "\n" + strings.Join(lines, "\n")))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// In these steps, @ is the variable, and each x must stay.
func TestWithVariables(t *testing.T) {
	for _, line := range []string{
		`{"do":"let","note":"${x}","as":"@","like":"${x}"}`,
		`{"who":"x","do":"dial","path":"/${path:@}/x","query":{"x":"${@}"},"headers":{"x":"${base64:base64:@:@} ${base64::@}"},"subprotocols":["x#${@}"]}`,
		`{"who":"x","dir":">","msg":{"${@}":["$${x} ${@}",{"$ref":"k3k_room:@"},{"$sdp":{"type":"answer","name":"x","of":"@"}}],"of":"x"}}`,
		`{"who":"x","dir":"<","any_order":[{"$above":["@"],"$below":["@"],"$cap":"@"},{"$re":"(?P<x>${@})"}]}`,
		`{"who":"x","dir":"<","text":"${@}"}`,
		`{"who":"x","do":"answer","msg":{"$ref":"@"},"to":{"$json":{"$cap":"@"}}}`,
		`{"do":"http","path":"/","body":{"$form":{"x":"${@}"}},"expect":{"headers":{"x":"${@}"},"body":"${@}","text":"${@}"}}`,
		`{"who":"x","do":"closed","reason":"${@}"}`,
		`{"who":"x","do":"media","track":"x","receives":"${@}"}`,
	} {
		before := strings.ReplaceAll(line, "@", "x")
		step := &readSteps(t, before).Steps[0]
		renamed := step.WithVariables(func(name string, _ Role) string { return name + "2" })
		if got := Stringify(renamed); got != strings.ReplaceAll(line, "@", "x2") || Stringify(step) != before {
			t.Errorf("%s\nbecomes %s\nand is now %s", before, got, Stringify(step))
		}
	}
}

func TestRestoreCaptures(t *testing.T) {
	for before, want := range map[string]string{
		`[{"$ref":"x"},{"$ref":"x"},"${x}"]`:               `[{"$cap":"x"},{"$ref":"x"},"${x}"]`,
		`["a ${x}",{"$re":"${x}"},{"$ref":"path:x"}]`:      `[{"$any":true},{"$any":true},{"$any":true}]`,
		`[{"${x}":{"$cap":"y"},"z":1},{"$ref":"y"}]`:       `[{"z":1,"$rest":true},{"$cap":"y"}]`,
		`[{"$ref":"x"},{"$cap":"x"},"${server}","$${y}"]`:  "",
		`[{"$re":"(?P<x>.)"},{"$ref":"x","$above":["y"]}]`: `[{"$re":"(?P<x>.)"},{"$above":["y"],"$ref":"x"}]`,
	} {
		s := readSteps(t, `{"who":"a","dir":"<","msg":`+before+`}`)
		lines, err := s.RestoreCaptures()
		if got := Stringify(s.Steps[0].Msg); err != nil || want != "" && got != want || want == "" && lines != nil {
			t.Errorf("%s becomes %s: lines %v, error %v", before, got, lines, err)
		}
	}
	_, err := readSteps(t, `{"who":"a","dir":">","msg":"${x}"}`, `{"who":"a","dir":"<","msg":{"$ref":"x"}}`).RestoreCaptures()
	if !errors.Is(err, ErrUndefined) || !strings.HasPrefix(err.Error(), "line 2") {
		t.Errorf("a sent variable gives the error %v", err)
	}
}

func TestResolveAliases(t *testing.T) {
	s := readSteps(t, `{"do":"fresh","t":1,"as":"room","like":"team"}`, `{"do":"let","t":1,"as":"ann","like":"Ann"}`,
		`{"do":"let","t":1,"as":"ben","like":"Ben"}`, `{"do":"let","t":1,"as":"identity1","like":"b"}`, `{"who":"Ann","do":"dial"}`,
		`{"do":"let","t":1,"as":"late","like":"Late"}`)
	given := map[string]string{"participant1": "A", "participant2": "B", "participant3": "C", "ben": "Benjamin"}
	if got := s.ResolveAliases(given); !maps.Equal(got, given) {
		t.Errorf("a file of one dialect gets %v", got)
	}
	s.Dialect = Meeting
	if got := s.ResolveAliases(given); len(got) != 5 || got["ann"] != "A" || got["ben"] != "Benjamin" || len(given) != 4 {
		t.Errorf("a meeting gets %v", got)
	}
}
