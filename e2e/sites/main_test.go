//go:build long && !race && linux

package sites

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"syscall"
	"testing"
	"time"

	"dragoman/cluster/livekit/quiet"
	"dragoman/e2e/node"
)

var (
	rowPattern    = flag.String("sites.rows", ".", "regular expression that selects rows")
	phasePattern  = flag.String("sites.phases", ".", "regular expression that selects the phases after the clean one")
	parallelRows  = flag.Int("sites.parallel", 3, "number of rows that run concurrently")
	narrowShare   = flag.Float64("sites.share", 0.75, "rate of the narrow link, as a fraction of the clean link's traffic")
	defaultBinary = flag.String("sites.binary", "", "Dragoman binary of both sites; empty: a new build")
	eastBinary    = flag.String("sites.east", "", "Dragoman binary of east only")
	westBinary    = flag.String("sites.west", "", "Dragoman binary of west only")
	livekitBinary = flag.String("sites.livekit", "../../bin/livekit-server", "binary of the LiveKit server")
	traceDir      = flag.String("sites.trace", "", "directory for each row's logs, metrics and figures by the second")
)

// isolatedVariable is set in the process that runs the tests.
const isolatedVariable = "SITES_TEST_ISOLATED"

func TestMain(m *testing.M) {
	flag.Parse()
	if os.Getenv(isolatedVariable) != "" {
		quiet.SDK()
		runtime.GOMAXPROCS(1) // these two leave more CPU time to the servers
		debug.SetGCPercent(400)
		os.Exit(m.Run())
	}
	err := runIsolated()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runIsolated runs this program again in new network and mount namespaces. Concurrent runs therefore share no
// addresses or names, and a killed run leaves no devices.
func runIsolated() error {
	if *defaultBinary != "" {
		os.Setenv(node.BinaryVariable, *defaultBinary)
	}
	binary, err := node.Build()
	if err != nil {
		return err
	}
	cmd := exec.Command(os.Args[0], append(os.Args[1:], "-sites.binary", binary)...)
	cmd.Env = append(os.Environ(), isolatedVariable+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	err = cmd.Start()
	if err != nil {
		return fmt.Errorf("create namespaces, which needs root: %w", err)
	}
	return cmd.Wait()
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// waitFor polls a condition for a minute, and reports whether it became true.
func waitFor(met func() bool) bool {
	deadline := time.Now().Add(time.Minute)
	tick := time.Tick(250 * time.Millisecond)
	for !met() {
		if time.Now().After(deadline) {
			return false
		}
		<-tick
	}
	return true
}
