//go:build clients

package clients

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

var (
	clientsDir = flag.String("clients", "", "directory with one subdirectory per client")
	binary     = flag.String("binary", "../../bin/dragoman", "the program to test")
	onlySteps  = flag.String("steps", "", "regular expression that selects the steps after the join")
	recordDir  = flag.String("record", "", "instead of the mixed meeting, record two pages of each client into this directory")
	outDir     = flag.String("out", "../../bin/clients", "directory for screenshots and logs")
	maxGap     = flag.Duration("gap", 10*time.Second, "time in which a client that reconnects must have media again")
	patience   = flag.Duration("patience", time.Minute, "time after which a step fails")
)

// TestMain runs the tests in a network namespace without a route to any other host. Installed pages name their
// production servers and public STUN servers, and must not reach them.
func TestMain(m *testing.M) {
	const isolated = "CLIENTS_TEST_ISOLATED"
	if os.Getenv(isolated) != "" {
		os.Exit(m.Run())
	}
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), isolated+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		if cmd.ProcessState == nil {
			fmt.Fprintf(os.Stderr, "cannot create a network namespace: %v; run the test as root\n", err)
		}
		os.Exit(1)
	}
}
