package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReplayFollowsLinksAndCreatesTheReportDirectory(t *testing.T) {
	const script = `{"transcript":1,"dialect":"ahoy"}` + "\n" + `{"who":"a","do":"dial","path":"/","subprotocols":["conference-protocol"]}`
	dir, target := t.TempDir(), "ws://"+startNode(t).Dialects["ahoy"]
	in := func(name string) string { return filepath.Join(dir, name) }
	if err := errors.Join(
		os.Mkdir(in("new"), 0o700), os.WriteFile(in("new/a.jsonl"), []byte(script), 0o600),
		os.Mkdir(in("old"), 0o700), os.WriteFile(in("old/b.jsonl"), []byte(script), 0o600),
		os.Symlink("new", in("meetings")), os.Symlink("../old", in("new/more")), os.Symlink(in("new"), in("old/loop")), os.Symlink("gone", in("new/broken")),
	); err != nil {
		t.Fatal(err)
	}
	report := in("results/junit/replay.xml")
	contains(t, want(t, exitOK, "replay", in("meetings"), "--target", target, "--junit", report), "meetings/a.jsonl", "meetings/more/b.jsonl")
	xml, _ := os.ReadFile(report)
	contains(t, string(xml), `<testsuites tests="2" failures="0"`)

	for _, unwritable := range []string{in("results"), report + "/replay.xml"} {
		if out := want(t, exitFailed, "replay", in("meetings"), "--target", target, "--junit", unwritable); strings.Contains(out, "matches") {
			t.Errorf("the replay has run although %s cannot be written:\n%s", unwritable, out)
		}
	}
}
