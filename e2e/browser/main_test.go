//go:build (smoke || long) && !race

package browser

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"dragoman/e2e/testkit"
)

// parallelism returns the number of tests that run concurrently. They mostly wait for frames, but each active tab
// uses a quarter of a core, so tests with more than three tabs run alone.
func parallelism() int { return max(3, runtime.GOMAXPROCS(0)) }

func TestMain(m *testing.M) {
	if os.Getenv(asNode) != "" {
		if err := runNode(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	testkit.SetParallel(parallelism())
	if !measuresAudio() {
		if err := shareCPU(); err != nil {
			fmt.Fprintln(os.Stderr, "large meetings may overload this machine; run them with CGO_ENABLED=0, as make does:", err)
		}
	}
	code := m.Run()
	for _, b := range []*shared{&chromium, &firefox} {
		if b.browser != nil {
			b.browser.Close()
		}
	}
	os.Exit(code)
}

// measuresAudio reports whether this run counts gaps in audio, which shareCPU would cause.
func measuresAudio() bool {
	return flag.Lookup("test.bench").Value.String() != "" || strings.Contains(flag.Lookup("test.run").Value.String(), "SlowLines")
}

// slack is the timer slack of browsers and servers, which lets the kernel wake many of their threads together. In
// a virtual machine that saves a third of a meeting's CPU time.
const slack = 10 * time.Millisecond

// shareCPU sets the timer slack, and drops root's capability to raise priorities. Chromium and Node
// use that capability for their audio and network threads, which in a large meeting starves Firefox
// and the server. Both are attributes of a thread, and child processes inherit them.
func shareCPU() error {
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(slack), 0); errno != 0 {
		return fmt.Errorf("set the timer slack: %w", errno)
	}
	if os.Geteuid() != 0 {
		return nil
	}
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_CAPBSET_DROP, unix.CAP_SYS_NICE, 0); errno != 0 {
		return fmt.Errorf("drop CAP_SYS_NICE: %w", errno)
	}
	return nil
}

// shared is a browser in which several tests open tabs. It starts on first use.
type shared struct {
	start   func(context.Context) (*Browser, error)
	once    sync.Once
	browser *Browser
	err     error
}

var (
	chromium = shared{start: Chromium}
	firefox  = shared{start: Firefox}
)

// tab opens a tab that is closed with the test.
func (s *shared) tab(t *testing.T, name string) *Tab {
	t.Helper()
	s.once.Do(func() { s.browser, s.err = s.start(context.Background()) })
	if s.err != nil {
		t.Fatal(s.err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	tab, err := s.browser.Tab(ctx, name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(tab.Close)
	return tab
}

func check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
