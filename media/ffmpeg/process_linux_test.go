package ffmpeg

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func startScript(t *testing.T, script string) (*Runner, Process) {
	t.Helper()
	r := &Runner{Program: filepath.Join(t.TempDir(), "ffmpeg")}
	if err := os.WriteFile(r.Program, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	p, err := r.Start(Job{Args: []string{"-x"}, Priority: Decoder, OutputBuffer: 1 << 24})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return r, p
}

func TestRunningChild(t *testing.T) {
	t.Setenv("DRAGOMAN_SECRET", "secret")
	r, p := startScript(t, `read word; echo "$word $5 $DRAGOMAN_SECRET."; read word`)
	io.WriteString(p, "hello\n")
	if line, err := bufio.NewReader(p).ReadString('\n'); line != "hello -x .\n" {
		t.Errorf("%q, %v", line, err)
	}
	for pid := range r.running {
		if priority, err := unix.Getpriority(unix.PRIO_PROCESS, pid); 20-priority < int(Decoder) {
			t.Errorf("the nice value is %d, %v", 20-priority, err)
		}
	}
	running := r.CPUTime()
	if running == 0 || r.Children() != 1 {
		t.Errorf("%d children have taken %v", r.Children(), running)
	}
	if err := p.Close(); err != nil || r.Children() != 0 || r.CPUTime() < running {
		t.Errorf("after Close: %v; %d children have taken %v", err, r.Children(), r.CPUTime())
	}
}

func TestFailedChild(t *testing.T) {
	_, p := startScript(t, `printf 'no\n encoder\n' >&2; exit 3`)
	io.Copy(io.Discard, p)
	if err := p.Close(); err == nil || err.Error() != "FFmpeg failed: exit status 3: no encoder" {
		t.Errorf("Close: %v", err)
	}
	if _, err := (&Runner{Program: filepath.Join(t.TempDir(), "missing")}).Start(Job{}); err == nil || !strings.Contains(err.Error(), "no such file") {
		t.Errorf("a missing program: %v", err)
	}
}

func TestActivity(t *testing.T) {
	_, p := startScript(t, `read word; echo; while :; do :; done`)
	waitUntilIdle := func() {
		for p.Activity().Busy {
			<-time.After(time.Millisecond) // polling
		}
	}
	waitUntilIdle()
	before := p.Activity()
	io.WriteString(p, "\n")
	p.Read(make([]byte, 1))
	if a := p.Activity(); !a.Busy {
		t.Errorf("a child in a loop has %+v", a)
	}
	unix.Kill(p.(*process).pid, unix.SIGSTOP)
	if waitUntilIdle(); p.Activity().CPUTime <= before.CPUTime {
		t.Errorf("the CPU time has stayed at %v", before.CPUTime)
	}
}
