package livekittest

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
)

// common is the server that tests of this process share.
type common struct {
	mu    sync.Mutex
	dir   string
	is    *process // nil: nobody has asked for it
	err   error
	tests int // that have asked
}

var shared common

// ServerEnv is the variable that makes Share return a running server, which knows Key and
// Secret: its host, port and path.
const ServerEnv = "LIVEKIT_TEST_SERVER"

// Share returns the server of all tests of this process that neither kill nor pause nor
// configure it. Each has rooms of its own: Join and Token take the test's names for them, and
// Room says what the server calls them. The process has to end by Main.
func Share(t testing.TB) *Server {
	t.Helper()
	p, n, err := shared.get()
	if err != nil {
		t.Fatal(err)
	}
	return &Server{process: p, t: t, rooms: fmt.Sprintf("%s-%d-", strings.ReplaceAll(t.Name(), "/", "-"), n)}
}

func (c *common) get() (*process, int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tests++
	if addr := os.Getenv(ServerEnv); addr != "" {
		return &process{addr: addr}, c.tests, nil
	}
	if c.is == nil && c.err == nil {
		if c.dir, c.err = os.MkdirTemp("", "livekit-"); c.err == nil {
			c.is, c.err = launch(c.dir, Options{})
		}
	}
	return c.is, c.tests, c.err
}

// end ends the server, if there is one.
func (c *common) end() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.is != nil {
		c.is.kill()
	}
	if c.dir == "" {
		return nil
	}
	return os.RemoveAll(c.dir)
}

// Main runs the tests of a process, and ends the server that they have shared. goleak takes
// it for a testing.M.
type Main struct{ M *testing.M }

// together is how many tests run at a time, if the command line does not say: they mostly wait.
const together = "8"

// Run runs the tests, and returns the exit code.
func (m Main) Run() int {
	if err := flag.Set("test.parallel", together); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	code := m.M.Run()
	if err := shared.end(); err != nil {
		fmt.Fprintln(os.Stderr, errors.Join(errors.New("the shared LiveKit server leaves something"), err))
		code = max(code, 1)
	}
	return code
}
