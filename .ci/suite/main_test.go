package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestGistLeavesLogsOut(t *testing.T) {
	logs := slices.Repeat([]string{`  time=12:00 msg=linked`, `  {"time":"12:00","msg":"linked"}`}, gistSize)
	if got := strings.TrimSpace(gist(append([]string{"a_test.go:1: wrong"}, logs...))); got != "a_test.go:1: wrong" {
		t.Errorf("the gist is %q", got)
	}
}

func TestBothStacksOfARaceAreKept(t *testing.T) {
	const short, long = "Read at 0x1 by goroutine 7:\n  a()\n", "Previous write at 0x1 by goroutine 8:\n"
	var p part
	for line := range strings.Lines("WARNING\n" + short + "\n" + long + strings.Repeat("  b()\n", 20) + "\n" + short) {
		p.noteRace(line)
	}
	if got := strings.Join(p.race, ""); got != short+long+strings.Repeat("  b()\n", 8) {
		t.Errorf("kept:\n%s", got)
	}
}

func TestQueue(t *testing.T) {
	parts := split(strings.Fields("-race ./a then ./b + ./c ++ -p=2 ./d ./e"))
	queue(parts)
	var got []string
	for _, p := range parts {
		if got = append(got, strings.Join(p.args, " ")); p.beside || p.humble {
			t.Errorf("%v runs beside another part", p.args)
		}
	}
	if want := []string{"-p=1 -race ./a", "-p=1 ./b", "-p=1 ./c", "-p=1 ./d ./e"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestSuite runs packages of a module of its own: one good, one that follows it, one with a test that fails in one
// part, one with a data race, one that does not build.
func TestSuite(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":         "module example.org/m\n\ngo 1.24\n",
		"good/a_test.go": "package good\n\nimport (\"os\"; \"testing\")\n\nfunc TestGood(t *testing.T) { os.Mkdir(\"done\", 0o700) }\n",
		"next/a_test.go": "package next\n\nimport (\"os\"; \"testing\")\n\n" +
			"func TestNext(t *testing.T) { if os.Remove(\"../good/done\") != nil { t.Error(\"too early\") } }\n",
		"bad/a_test.go": "package bad\n\nimport \"testing\"\n\nfunc TestBad(t *testing.T) {\n" +
			"t.Run(\"one (1)\", func(t *testing.T) { t.Error(\"wrong\") })\nt.Run(\"two\", func(t *testing.T) {})\n}\n",
		"racy/a_test.go": "package racy\n\nimport \"testing\"\n\nvar n int\n\nfunc TestRacy(t *testing.T) {\n" +
			"done := make(chan bool)\ngo func() { n++; close(done) }()\nn++\n<-done\n}\n",
		"none/a.go":        "package none\n",
		"broken/a_test.go": "package broken\n\nfunc x() { y() }\n",
	} {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	s := suite{out: &out, events: io.Discard, dir: dir}
	// No result may come from the cache: one test leaves a mark for the next.
	parts := split(strings.Fields("-count=1 -timeout=1m ./bad ++ -count=1 ./... then -count=1 ./next -- -race ./racy"))
	if err := s.expand(parts, []string{"./none"}); err != nil {
		t.Fatal(err)
	}
	if err := s.run(parts); err == nil {
		t.Error("nothing has failed")
	}
	out.Reset()
	report(&out, parts)
	for _, want := range []string{
		"=== Slowest", "TestGood", "wrong", "undefined: y", "racy.TestRacy.func1()",
		"go test -timeout=1m -run '^TestBad$/^one_\\(1\\)$' example.org/m/bad\n", "go test example.org/m/broken\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("it does not say %q", want)
		}
	}
	if strings.Contains(out.String(), "none") {
		t.Error("it runs what it is to leave out")
	}
	if strings.Contains(out.String(), "too early") {
		t.Error("a part has not waited for the one that it follows")
	}
	if t.Failed() {
		t.Log(out.String())
	}
}

// TestPatchesFit: the places at which goroutines are to give way are there in this version of Go.
func TestPatchesFit(t *testing.T) {
	dir, parts := t.TempDir(), split([]string{"sync", "runtime"})
	if err := shakeAll(parts, dir); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("go", "list", parts[0].args[0], "-f={{.Imports}}", "sync", "runtime").CombinedOutput()
	if err != nil {
		t.Fatalf("Go does not take the overlay: %v\n%s", err, out)
	}
}
