package norace

import (
	"bytes"
	"os"
	"os/exec"
	"testing"
)

const failEnv = "NORACE_TEST_FAILS"

func TestRun(t *testing.T) {
	Run(t, func(t *testing.T) {
		if watched {
			t.Error("the race detector is on")
		}
		if text := os.Getenv(failEnv); text != "" {
			t.Error(text)
		}
	})
}

func TestFailureIsPassedOn(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestRun$")
	cmd.Env = append(os.Environ(), failEnv+"=as it was told to")
	if out, err := cmd.CombinedOutput(); err == nil || !bytes.Contains(out, []byte("as it was told to")) {
		t.Errorf("%v\n%s", err, out)
	}
}
