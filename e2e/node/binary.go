package node

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
)

// BinaryVariable is the environment variable with the absolute path of a program to test instead of a new build.
// Nodes inherit it, so it lacks their prefix.
const BinaryVariable = "TEST_BINARY"

// Binary returns the path of the program under test.
func Binary(t testing.TB) string {
	t.Helper()
	path, err := Build()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// Build is Binary for TestMain.
func Build() (string, error) {
	// The other two variables are aliases.
	if path := cmp.Or(os.Getenv(BinaryVariable), os.Getenv("DRAGOMAN_DAYS_BINARY"), os.Getenv("CLUSTER_TEST_BINARY")); path != "" {
		return path, nil
	}
	return buildOnce()
}

// buildOnce uses "go run", which stores executables in the build cache. All packages therefore share one build, and no test
// has to delete it. A call that has to link prints a temporary path; the next call prints the cached one.
var buildOnce = sync.OnceValues(func() (string, error) {
	for range 2 {
		var stderr strings.Builder
		cmd := exec.Command("go", "run", "-exec", "echo", "dragoman/cmd/dragoman")
		cmd.Stderr = &stderr
		if os.Getenv("CGO_ENABLED") == "1" { // set for the race detector; most libraries would be compiled a third time
			cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		}
		out, err := cmd.Output()
		if err != nil {
			return "", fmt.Errorf("build dragoman: %w\n%s", err, &stderr)
		}
		path := strings.TrimSpace(string(out))
		if _, err := os.Stat(path); err == nil {
			return path, nil
		}
	}
	return "", errors.New("build dragoman: the build cache did not store the program; run make build, and set " + BinaryVariable)
})
