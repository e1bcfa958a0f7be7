package main

import (
	"os"
	"runtime"
	"strings"
	"testing"
)

func TestLargeFilesAreRefusedBeforeTheyAreRead(t *testing.T) {
	large := write(t, "large", "")
	if err := os.Truncate(large, 300<<20); err != nil {
		t.Fatal(err)
	}
	script := write(t, "x.jsonl", `{"transcript":1,"dialect":"x","title":"t","needs":[]}`)
	node := startNode(t)
	target := " --target ws://" + node.Dialects["ahoy"] + " "
	replay := "replay " + script + target
	check := func(yaml string) string {
		return "config check " + write(t, "dragoman.yaml", strings.ReplaceAll(yaml, "FILE", large))
	}
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"config check FILE", exitConfig, "larger than 1048576 bytes"},
		{check("store: {key_file: FILE}"), exitConfig, "1 to 4096 bytes"},
		{check("dialects: [{name: asn, token_issuer: {name: idp, audience: site, key_file: FILE}}]"), exitConfig, "larger than 16 MiB"},
		{"room list --key-file FILE --url " + node.Admin, exitFailed, "1 to 4096 bytes"},
		{"import k3k FILE", exitFailed, "larger than 256 MiB"},
		{"import spreed FILE", exitFailed, "larger than"},
		{"unsupported FILE", exitFailed, "larger than 256 MiB"},
		{replay + "--ca FILE", exitFailed, "larger than 16 MiB"},
		{replay + "--accept FILE", exitFailed, "larger than 16 MiB"},
		{replay + "--secrets FILE", exitFailed, "larger than 16 MiB"},
		{replay + "--livekit-key-file FILE", exitFailed, "larger than 16 MiB"},
		{"replay FILE" + target, exitFailed, "line 1: the line is too long: the limit is 32 MiB"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		code, _, stderr := dragoman(strings.Fields(strings.ReplaceAll(c.args, "FILE", large))...)
		runtime.ReadMemStats(&after)
		if allocated := (after.TotalAlloc - before.TotalAlloc) >> 20; code != c.code || !strings.Contains(stderr, c.says) || allocated > 200 {
			t.Errorf("%s: exit code %d, %d MiB allocated: %s", c.args, code, allocated, stderr)
		}
	}
}

func TestLongInputLineIsNotTruncated(t *testing.T) {
	longest := strings.Repeat("a", 4096)
	if got, err := firstLine(strings.NewReader(longest + "\r\nmore")); got != longest || err != nil {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if _, err := firstLine(strings.NewReader(longest + "a")); err == nil || !strings.Contains(err.Error(), "line 1: the line is too long: the limit is 4 KiB") {
		t.Error(err)
	}
}
