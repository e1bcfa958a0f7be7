package livekittest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"dragoman/e2e/testkit"
)

// sharedServer is the server that the tests of this process share.
type sharedServer struct {
	mu    sync.Mutex
	dir   string
	is    *process // nil until the first call of Share
	err   error
	tests int // number of calls of Share
}

var shared sharedServer

// ShareRunning makes Share return a server that is already running and accepts Key and Secret.
// The address is a host, a port and a path. Call it from TestMain.
func ShareRunning(addr string) { shared.is = &process{addr: addr} }

// Share returns the server shared by all tests of this process that do not kill, pause or configure it. Each test
// has its own rooms: Join and Token take the test's room names, and Room returns the server-side names. TestMain
// must use Main.
func Share(t testing.TB) *Server {
	t.Helper()
	p, n, err := shared.get()
	if err != nil {
		t.Fatal(err)
	}
	return &Server{process: p, t: t, rooms: fmt.Sprintf("%s-%d-", strings.ReplaceAll(t.Name(), "/", "-"), n)}
}

func (c *sharedServer) get() (*process, int, error) {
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

// end kills the server, if there is one, and removes its directory.
func (c *sharedServer) end() error {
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

// Main runs the tests and then stops their shared server. It implements goleak.TestingM.
type Main struct{ M *testing.M }

// Run runs the tests, and returns the exit code.
func (m Main) Run() int {
	testkit.SetParallel(8)
	code := m.M.Run()
	if err := shared.end(); err != nil {
		fmt.Fprintln(os.Stderr, errors.Join(errors.New("could not clean up the shared LiveKit server"), err))
		code = max(code, 1)
	}
	return code
}
