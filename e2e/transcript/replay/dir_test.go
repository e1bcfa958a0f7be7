package replay_test

import (
	"testing"

	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/transcripttest"
)

func TestDir(t *testing.T) {
	transcripttest.Dir(t, replay.Testdata, func(*testing.T) replay.World { return replay.NewToyWorld() })
}
