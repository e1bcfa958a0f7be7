//go:build !race || long

package dragomantest_test

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"

	"dragoman/e2e/dragomantest"
	"dragoman/e2e/testkit"
)

func TestMain(m *testing.M) {
	testkit.SetParallel(4)
	os.Exit(m.Run())
}

func start(t *testing.T, config string) *dragomantest.Node {
	t.Helper()
	return dragomantest.Start(t, dragomantest.Options{Config: config, Timeout: testkit.Timeout})
}

// fatalRecorder stores a fatal failure instead of failing the test.
type fatalRecorder struct {
	testing.TB
	message string
}

func (r *fatalRecorder) Fatal(args ...any) {
	r.message = fmt.Sprint(args...)
	runtime.Goexit()
}

func (r *fatalRecorder) Fatalf(format string, args ...any) { r.Fatal(fmt.Sprintf(format, args...)) }

// expectFatal checks that f fails its test with a message that has all the texts.
func expectFatal(t *testing.T, f func(t testing.TB), texts ...string) {
	t.Helper()
	r, done := &fatalRecorder{TB: t}, make(chan struct{})
	go func() {
		defer close(done)
		f(r)
	}()
	<-done
	t.Log(r.message)
	for _, text := range texts {
		if !strings.Contains(r.message, text) {
			t.Errorf("the failure %q lacks %q", r.message, text)
		}
	}
}
