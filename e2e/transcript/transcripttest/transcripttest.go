// Package transcripttest plays transcripts in tests. It is separate from package transcript so that programs which
// play transcripts do not link the testing package.
package transcripttest

import (
	"context"
	"io"
	"path/filepath"
	"testing"
	"testing/synctest"

	"dragoman/dialects/transcript"
	"dragoman/e2e/testkit"
	"dragoman/e2e/transcript/replay"
)

// Dir plays every *.jsonl file of a directory, each in its own subtest and synctest bubble: time is virtual, and a
// leaked goroutine fails the test. newWorld is called inside the bubble. A world that is an io.Closer is closed at
// the end, before the functions that newWorld registered with t.Cleanup.
func Dir(t *testing.T, dir string, newWorld func(t *testing.T) replay.World) {
	t.Helper()
	for _, name := range files(t, dir) {
		inWorld(t, name, newWorld, func(t *testing.T, w replay.World) {
			s, err := transcript.Load(name)
			if err == nil {
				err = replay.Play(context.Background(), s, w)
			}
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// inWorld calls play in a subtest that is named after a file, in a bubble with a new world.
func inWorld(t *testing.T, file string, newWorld func(*testing.T) replay.World, play func(*testing.T, replay.World)) {
	t.Run(filepath.Base(file), func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			play(t, w)
			if c, ok := w.(io.Closer); ok {
				if err := c.Close(); err != nil {
					t.Errorf("close the world: %v", err)
				}
			}
		})
	})
}

// SetTimeout sets testkit.Timeout on each step that has no "within". It is for scripts that are played in real
// time, where the default of a few seconds would fail on a loaded host.
func SetTimeout(s *transcript.Script) {
	for i := range s.Steps {
		if s.Steps[i].Within == 0 {
			s.Steps[i].Within = transcript.Duration(testkit.Timeout)
		}
	}
}

func files(t *testing.T, dir string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	if err != nil || len(names) == 0 {
		t.Fatalf("no transcripts in %s: %v", dir, err)
	}
	return names
}
