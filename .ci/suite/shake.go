package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// patches make goroutines give way at locks, channels and selects, and some reads of TCP late, so
// that an order of events that is rare becomes common. They are pairs of a text in a file of the
// standard library and its replacement. Go's own files are not changed: the compiler reads an overlay.
var patches = map[string][][2]string{
	"sync/mutex.go": {
		{"\nimport (", "\nimport (\n\t\"runtime\""},
		{"\tm.mu.Lock()", "\truntime.Shake(); m.mu.Lock()"},
		{"\tm.mu.Unlock()", "\tm.mu.Unlock(); runtime.Shake()"},
	},
	"runtime/chan.go": {
		{"\tchansend(c, elem, true, sys.GetCallerPC())", "\tShake(); chansend(c, elem, true, sys.GetCallerPC()); Shake()"},
		{"\tchanrecv(c, elem, true)", "\tchanrecv(c, elem, true); Shake()"},
		{"_, received = chanrecv(c, elem, true)", "_, received = chanrecv(c, elem, true); Shake()"},
	},
	"net/fd_posix.go": {
		{"n, err = fd.pfd.Read(p)", `n, err = fd.pfd.Read(p)
	if n > 0 && fd.sotype == syscall.SOCK_STREAM && randIntn(8) == 0 {
		time.Sleep(time.Duration(randIntn(100)) * time.Millisecond)
	}`},
	},
	"runtime/select.go": {
		{"block bool) (int, bool) {", "block bool) (int, bool) { Shake()"},
		{"\nconst debugSelect", `
// Shake gives way one time in 16, and one time in 128 for long. One time in 2048 it stalls for
// up to 30 ms, as a thread does on a busy machine, unless time is virtual.
func Shake() {
	gp := getg()
	if cheaprandn(16) != 0 || gp.m.locks != 0 || gp.m.preemptoff != "" || gp.lockedm != 0 || isSystemGoroutine(gp, false) {
		return
	}
	if gp.bubble == nil && cheaprandn(128) == 0 {
		timeSleep(int64(cheaprandn(30e6)))
	}
	Gosched()
	if cheaprandn(8) == 0 {
		for range 30 {
			Gosched()
		}
	}
}

const debugSelect`},
	},
}

// shakeAll has all parts built with the patches, which it writes into a folder.
func shakeAll(parts []part, dir string) error {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	replace := map[string]string{}
	for name, changes := range patches {
		from := filepath.Join(strings.TrimSpace(string(root)), "src", name)
		replace[from] = filepath.Join(dir, filepath.Base(name)+".txt") // or else ./... finds it
		if err := patch(from, replace[from], changes); err != nil {
			return err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	file := filepath.Join(dir, "overlay.json")
	for i := range parts {
		parts[i].args = append([]string{"-overlay=" + file}, parts[i].args...)
	}
	return os.WriteFile(file, overlay, 0o644)
}

// patch writes a changed copy of a file.
func patch(from, to string, changes [][2]string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	text := string(data)
	for _, c := range changes {
		if strings.Count(text, c[0]) != 1 {
			return fmt.Errorf("%s does not have %q once: fit .ci/suite/shake.go to this version of Go", from, c[0])
		}
		text = strings.Replace(text, c[0], c[1], 1)
	}
	return os.WriteFile(to, []byte(text), 0o644)
}
