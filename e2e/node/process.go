package node

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"dragoman/cmd/serve"
	"dragoman/e2e/testkit"
)

// Process is a child process that is killed when its test ends. A failed test shows the end of its log.
type Process struct {
	*exec.Cmd
	Ports  serve.Ports // set by Serve
	Log    Log
	Exited <-chan struct{}

	t   testing.TB
	err error // valid after Exited is closed
}

// Log is the file with the standard output and standard error of a process.
type Log struct{ path string }

// String returns the output so far.
func (l Log) String() string {
	text, err := os.ReadFile(l.path)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// Serve launches a command that runs "dragoman serve" of any release, and waits until the node listens.
func Serve(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	file := filepath.Join(t.TempDir(), "ports.json")
	cmd.Env = append(cmd.Environ(), "DRAGOMAN_PORTS_FILE="+file)
	p := Launch(t, cmd)
	p.Ports = p.AwaitPorts(file)
	return p
}

// Launch starts a command without waiting for it.
func Launch(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	return LaunchWithLog(t, cmd, filepath.Join(t.TempDir(), "log"))
}

// LaunchWithLog is like Launch, but appends the output to the given file.
func LaunchWithLog(t testing.TB, cmd *exec.Cmd, file string) *Process {
	t.Helper()
	log, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	killWithParent(cmd)
	started, exited := make(chan error), make(chan struct{})
	p := &Process{Cmd: cmd, Log: Log{file}, Exited: exited, t: t}
	go func() {
		// For killWithParent, the parent is this thread. A goroutine that enters a namespace could otherwise end it.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		started <- cmd.Start()
		p.err = cmd.Wait()
		close(exited)
	}()
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			text := p.Log.String()
			t.Logf("end of the log of %s:\n%s", cmd, text[max(0, len(text)-16<<10):])
		}
	})
	return p
}

// Await polls a condition. The test fails if the process exits first.
func (p *Process) Await(what string, met func() bool) {
	p.t.Helper()
	timeout := time.After(testkit.Timeout)
	for !met() {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-p.Exited:
			p.t.Fatalf("%s ended with %v while the test waited until %s", p.Cmd, p.ProcessState, what)
		case <-timeout:
			p.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// AwaitPorts waits for the node's ports file, and returns its content.
func (p *Process) AwaitPorts(file string) (ports serve.Ports) {
	p.t.Helper()
	p.Await("the node listens", func() bool {
		data, err := os.ReadFile(file)
		return err == nil && json.Unmarshal(data, &ports) == nil
	})
	return ports
}

// Signal sends a signal. The test fails if the process has exited.
func (p *Process) Signal(s os.Signal) {
	p.t.Helper()
	if err := p.Process.Signal(s); err != nil {
		p.t.Fatal(err)
	}
}

// Wait is like exec.Cmd's, but may be called repeatedly.
func (p *Process) Wait() error {
	<-p.Exited
	return p.err
}

// Kill kills the process, and waits until it has exited.
func (p *Process) Kill() {
	_ = p.Process.Kill() // it may have exited
	<-p.Exited
}

// FreePortFlags returns the flags that move all listeners of development mode to free ports. Later flags override them.
func FreePortFlags() []string {
	const free = "=127.0.0.1:0"
	flags := []string{"--http-listen" + free, "--admin-listen" + free, "--sip-listen" + free, "--media-udp" + free, "--media-tcp" + free}
	for _, s := range serve.Sections() {
		flags = append(flags, "--dialects-"+s.Name+"-listen"+free)
	}
	return flags
}

// FreePortEnv returns this process's environment, with the variables that are equivalent to FreePortFlags.
func FreePortEnv() []string {
	env := os.Environ()
	for _, flag := range FreePortFlags() {
		env = append(env, strings.NewReplacer("--", "DRAGOMAN_", "-", "_").Replace(strings.ToUpper(flag)))
	}
	return env
}
