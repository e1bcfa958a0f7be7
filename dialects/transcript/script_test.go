package transcript

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

const head = `{"transcript":1,"dialect":"toy","title":"t"}` + "\n"

func TestReadRefuses(t *testing.T) {
	const dial = `{"who":"a","do":"dial","path":"/"}`
	for _, c := range []struct{ text, want string }{
		{"", "missing header"},
		{"\n\n", "missing header"},
		{`{"dialect":"x"}`, "line 1: header: transcript version 0"},
		{`{"transcript":2}`, "line 1: header: transcript version 2, want 1"},
		{`{"transcript":1,"extra":1}`, `unknown field "extra"`},
		{head + `{`, "line 2: invalid JSON: the line ends inside a value"},
		{head + `{"who":"a",}`, "line 2: invalid JSON at byte 12 of the line"},
		{head + `{"who":5}`, `line 2: "who" cannot be a JSON number`},
		{head + `{"who":"a","dir":">","msg":{"$sdp":"offer"}}`, "line 2: $sdp: want an object, not a JSON string"},
		{head + `[]`, "line 2: want an object, not a JSON array"},
		{head + dial + `{}`, "line 2: unexpected text after the JSON value"},
		{head + "\n" + `{"who":"a","do":"fly"}`, `line 3: unknown step: do "fly"`},
		{head + `{"who":"a","do":"send","dir":">"}`, "unknown step"},
		{head + `{"who":"a","do":"nothign"}`, `did you mean "nothing"?`},
		{head + `{"who":"a","dir":"<","mgs":1}`, `unknown field "mgs"; did you mean "msg"?`},
		{head + `{"do":"http","path":"/","expect":{"stauts":200}}`, `did you mean "status"?`},
		{head + `{"who":"a","dir":"<","msg":{"$absnet":true}}`, `did you mean "$absent"?`},
		{head + `{"who":"a","do":"hear","msg":1}`, "unknown step"},
		{head + `{"do":"dial","path":"/"}`, `dial step requires "who"`},
		{head + `{"who":"a","do":"dial","path":"/","code":1}`, `dial step does not allow "code"`},
		{head + `{"who":"a","dir":">","msg":1,"within":"1s"}`, `send step does not allow "within"`},
		{head + `{"who":"a","dir":">"}`, "binary and any_order, but has 0"},
		{head + `{"who":"a","dir":"<","msg":1,"text":"x"}`, "binary and any_order, but has 2"},
		{head + `{"who":"","dir":"<","msg":1}`, `hear step requires "who"`},
		{head + `{"do":"wait","for":"0s"}`, `wait step requires "for"`},
		{head + `{"who":"a","dir":"<","any_order":[]}`, "but has 0"},
		{head + `{"do":"wait","for":"soon"}`, "line 2: time: invalid duration"},
		{head + `{"do":"wait","for":"-1s"}`, "negative duration"},
		{head + `{"who":"a","dir":"<","msg":{"a":{"$what":1}}}`, "a: unknown matcher $what"},
		{head + `{"who":"a","dir":"<","any_order":[{"$re":"("}]}`, "$re: error parsing regexp"},
		{head + `{"who":"a","dir":"<","msg":{"$num":[1]}}`, "$num: $num wants [lowest, highest]"},
		{head + `{"who":"a","dir":"<","msg":{"$num":["a",1]}}`, "$num wants numbers"},
		{head + `{"who":"a","dir":"<","msg":{"$time":"x"}}`, "$time: time: invalid duration"},
		{head + `{"who":"a","dir":"<","msg":{"$time":5}}`, "$time: want a duration"},
		{head + `{"who":"a","dir":"<","msg":{"$any":false}}`, "$any: want true"},
		{head + `{"who":"a","dir":"<","msg":{"$cap":""}}`, "$cap: want a name"},
		{head + `{"who":"a","dir":"<","msg":{"$sdp":"offer"}}`, "$sdp: want an object"},
		{head + `{"who":"a","dir":"<","msg":{"$unordered":{}}}`, "$unordered: want an array"},
		{head + `{"who":"a","dir":"<","msg":{"$any":true,"$rest":true}}`, "$rest beside a matcher"},
		{head + `{"who":"a","dir":"<","msg":{"a":1,"$rest":false}}`, "$rest can only be true"},
		{head + `{"who":"a","dir":"<","msg":[{"$json":{"x":{"$re":1}}}]}`, "want a regular expression"},
		{head + `{"who":"a","dir":">","msg":{"x":{"$any":true}}}`, "x: $any cannot be sent"},
		{head + `{"who":"a","dir":">","msg":[{"$fill":-1}]}`, "$fill wants 0 to"},
		{head + `{"who":"a","dir":">","msg":{"$fill":"x"}}`, "$fill wants a number"},
		{head + `{"who":"a","dir":">","msg":{"$sdp":{"type":"hint"}}}`, `$sdp: type must be "offer" or "answer"`},
		{head + `{"who":"a","dir":">","msg":{"$sdp":{"type":"offer","audio":"both"}}}`, `unknown direction "both"`},
		{head + `{"who":"a","dir":">","msg":{"$sdp":{"type":"offer","application":"sendrecv"}}}`, "application must be"},
		{head + `{"who":"a","dir":">","msg":{"$sdp":{"typ":"offer"}}}`, "unknown field"},
		{head + `{"who":"a","dir":">","msg":{"$json":{"$any":true}}}`, "$any cannot be sent"},
		{head + `{"do":"http","path":"/","body":{"$cap":"x"}}`, "$cap cannot be sent"},
		{head + `{"do":"http","path":"/","expect":{"headers":{"X":{"$no":1}}}}`, "unknown matcher $no"},
		{head + `{"do":"http","path":"/","expect":{"code":1}}`, `unknown field "code"`},
		{head + `{"note":"` + strings.Repeat("x", MaxLine) + `"}`, "line 2: the line is too long: the limit is 32 MiB"},
	} {
		if _, err := Read(strings.NewReader(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.100s: got %v, want %s", c.text, err, c.want)
		}
	}
}

// Unknown $ keys may be sent, even if they look like matchers.
func TestUnknownDollarKeysCanBeSent(t *testing.T) {
	if _, err := Read(strings.NewReader(head + `{"who":"a","dir":">","msg":{"$type":1,"x":{"$any":true,"y":2}}}`)); err != nil {
		t.Error(err)
	}
}

func TestWrite(t *testing.T) {
	names, err := filepath.Glob("testdata/*.jsonl")
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	for _, name := range names {
		s, err := Load(name)
		if err != nil {
			t.Fatal(err)
		}
		var b bytes.Buffer
		if err := s.Write(&b); err != nil {
			t.Fatal(err)
		}
		again, err := Read(&b)
		if err != nil {
			t.Fatal(err)
		}
		for i := range again.Steps {
			again.Steps[i].Line = s.Steps[i].Line
		}
		if !reflect.DeepEqual(s, again) {
			t.Errorf("%s changes when it is written", name)
		}
	}
}

func TestScriptIsBounded(t *testing.T) {
	s := &Script{Header: Header{Version: Version}, Steps: make([]Step, MaxSteps)}
	if err := s.add(7, []byte(`{"do":"wait","for":"1s"}`)); err == nil || err.Error() != fmt.Sprintf("more than %d steps", MaxSteps) {
		t.Errorf("got %v", err)
	}
}

func TestLoadRefuses(t *testing.T) {
	if _, err := Load("testdata/none.jsonl"); err == nil {
		t.Error("a file that does not exist was read")
	}
	name := filepath.Join(t.TempDir(), "bad.jsonl")
	if err := os.WriteFile(name, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(name); err == nil || !strings.Contains(err.Error(), name) {
		t.Errorf("got %v", err)
	}
}

func TestTypes(t *testing.T) {
	key := func(f Spoken) string {
		if f.HTTP != nil {
			return f.HTTP.Method
		}
		m, _ := f.Msg.(map[string]any)
		for _, k := range []string{"do", "n", "joined", "came"} {
			if v, ok := m[k].(string); ok {
				return v
			}
			if m[k] != nil {
				return k
			}
		}
		return ""
	}
	sent, heard, err := Types("testdata", key)
	if err != nil {
		t.Fatal(err)
	}
	if sent["join"] != 4 || sent["POST"] != 3 || heard["b"] != 1 || heard["n"] != 1 || heard["join"] != 0 || heard["joined"] != 2 {
		t.Errorf("sent %v, heard %v", sent, heard)
	}
	if got := Missing(sent, "join", "leave", "kick", "destroy"); fmt.Sprint(got) != "[destroy leave]" {
		t.Errorf("missing %v", got)
	}
	if _, _, err := Types(t.TempDir(), key); err == nil {
		t.Error("Types succeeded on an empty directory")
	}
}

func FuzzRead(f *testing.F) {
	names, _ := filepath.Glob("testdata/*.jsonl")
	for _, name := range names {
		b, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := Read(bytes.NewReader(data))
		if err != nil {
			return
		}
		var b bytes.Buffer
		if err := s.Write(&b); err != nil {
			t.Fatalf("cannot write the parsed script: %v", err)
		}
		if _, err := Read(&b); err != nil {
			t.Fatalf("cannot parse the written script: %v", err)
		}
	})
}
