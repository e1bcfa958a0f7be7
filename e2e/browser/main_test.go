package browser

import (
	"context"
	"flag"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"dragoman/bridge/bridgetest/pace"
)

// patience is how long a test waits for what should come, before it fails. Browsers have
// much to do until a meeting runs: they start, and encode and decode for everybody in it.
var patience = 2 * pace.Patience() //nolint:gochecknoglobals // measured once

// beside is how many tests run at the same time. They mostly wait for pictures, but each
// tab takes a quarter of a core while it sends and receives: those with more than three
// tabs run alone.
func beside() int { return max(3, runtime.GOMAXPROCS(0)) }

func TestMain(m *testing.M) {
	if os.Getenv(asNode) != "" {
		if err := runNode(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if err := flag.Set("test.parallel", strconv.Itoa(beside())); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	flag.Parse() // which may say something else
	if err := equalShares(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	for _, b := range []*shared{&chromium, &firefox} {
		if b.browser != nil {
			b.browser.Close()
		}
	}
	os.Exit(code)
}

// slack is how late the timers of browsers and servers may be, so that the kernel wakes many of
// their threads at once. In a virtual machine that saves a third of what a meeting costs.
const slack = 10 * time.Millisecond

// equalShares starts this process anew with slack, and without root's right to raise priorities.
// Chromium and Node use that for their sound and their network: a full meeting then leaves Firefox
// and the server so little time that connections fail. Benchmarks stay as they are: they count gaps
// in sound.
func equalShares() error {
	const again = "DRAGOMAN_E2E_AGAIN"
	if os.Getenv(again) != "" || flag.Lookup("test.bench").Value.String() != "" {
		return nil
	}
	runtime.LockOSThread() // both are a thread's, and a new program gets those of its caller
	defer runtime.UnlockOSThread()
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0)  // without it, tests only take longer
	_ = unix.Prctl(unix.PR_CAPBSET_DROP, unix.CAP_SYS_NICE, 0, 0, 0) // only root can, and has to
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return unix.Exec(self, os.Args, append(os.Environ(), again+"=1"))
}

// shared is a browser in which tests open their tabs. The first one starts it.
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
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	tab, err := s.browser.Tab(ctx, name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(tab.Close)
	return tab
}
