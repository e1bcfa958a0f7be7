// Package leaks finds goroutines that never end. goleak by itself waits for less than a second,
// which libraries that close in the background overrun on a busy machine.
package leaks

import (
	"fmt"
	"net/http"
	"os"
	"runtime"
	"testing"
	"time"

	"go.uber.org/goleak"

	"dragoman/bridge/bridgetest"
)

// Find waits until no goroutines are left but those that options ignore, and names those that stay.
func Find(options ...goleak.Option) error {
	for deadline := time.Now().Add(bridgetest.Timeout); ; fewer(runtime.NumGoroutine()) {
		http.DefaultClient.CloseIdleConnections()
		if err := goleak.Find(options...); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

// fewer waits until there are fewer goroutines than n, but not for long: others may have come in
// their place. To count is cheap, while goleak stops the process twenty times to read all stacks.
func fewer(n int) {
	const gap, looks = 50 * time.Millisecond, 40
	tick := time.NewTicker(gap)
	defer tick.Stop()
	for i := 0; i < looks && runtime.NumGoroutine() >= n; i++ {
		<-tick.C
	}
}

// Check fails a test that leaves goroutines behind.
func Check(t testing.TB, options ...goleak.Option) {
	t.Helper()
	if err := Find(options...); err != nil {
		t.Error(err)
	}
}

// Main runs the tests of a package and exits, with a failure if they leave goroutines behind.
func Main(m goleak.TestingM, options ...goleak.Option) {
	code := m.Run()
	if code == 0 {
		if err := Find(options...); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}
