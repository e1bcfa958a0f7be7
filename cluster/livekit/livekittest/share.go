package livekittest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"dragoman/bridge/bridgetest"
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

// ShareRunning makes Share return a server that is already running and accepts Key and Secret.
// The address is a host, a port and a path. Call it from TestMain.
func ShareRunning(addr string) { shared.is = &process{addr: addr} }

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

// Run runs the tests, and returns the exit code.
func (m Main) Run() int {
	bridgetest.SetParallel(8)
	code := m.M.Run()
	if err := shared.end(); err != nil {
		fmt.Fprintln(os.Stderr, errors.Join(errors.New("the shared LiveKit server leaves something"), err))
		code = max(code, 1)
	}
	return code
}
