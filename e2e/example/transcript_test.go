package meetings_test

import (
	"path/filepath"
	"testing"
	"time"

	"dragoman/e2e/dragomantest"
)

// Every recorded meeting still works.
func TestReplay(t *testing.T) {
	files, err := filepath.Glob("testdata/*.jsonl")
	if err != nil || len(files) == 0 {
		t.Fatalf("testdata has no transcripts: %v", err)
	}
	node := startNode(t)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) { node.Replay(t, file, dragomantest.ReplayOptions{FailFast: true}) })
	}
}

// Ten stand-ups run at the same time. "go test -v" shows the percentiles.
func TestLoad(t *testing.T) {
	result := startNode(t).Load(t, "testdata/standup.jsonl", dragomantest.LoadOptions{Copies: 10, Ramp: time.Second, NoMedia: true})
	if len(result.Limits) > 0 {
		t.Logf("the timings are not checked, because this host is overloaded: %v", result.Limits)
		return
	}
	for _, timing := range result.Timings {
		if timing.Measure == dragomantest.TimeToJoin && timing.P90 > 5*time.Second {
			t.Errorf("%s clients took %s to join (p90)", timing.Protocol, timing.P90)
		}
	}
}
