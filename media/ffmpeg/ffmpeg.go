// Package ffmpeg runs FFmpeg as a child process: without the node's environment, at a low priority, and no longer than
// the node runs.
package ffmpeg

import (
	"context"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"
)

// Priority is the nice value of a child. Only Linux applies it.
type Priority int

// The priorities, all below that of the node's forwarding.
const (
	Encoder Priority = 5  // of a live picture
	Decoder Priority = 10 // of a live picture; a late tile matters less than a gap in the output
	Idle    Priority = 19 // with the policy SCHED_IDLE, under which any other thread preempts the child immediately
)

// Command returns a command for FFmpeg that prints only errors. It gets only the library path from the environment,
// which may contain secrets.
func Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, append([]string{"-nostdin", "-hide_banner", "-loglevel", "error"}, args...)...)
	cmd.Env, cmd.WaitDelay = []string{}, time.Second
	if path, ok := os.LookupEnv("LD_LIBRARY_PATH"); ok {
		cmd.Env = append(cmd.Env, "LD_LIBRARY_PATH="+path)
	}
	return cmd
}

// Run runs a command of any program at a priority. On Linux, the child is killed if this process dies, and signals for
// this process's group, such as a terminal's SIGINT, do not reach it.
func Run(cmd *exec.Cmd, priority Priority) error {
	return run(cmd, priority, func() {})
}

func run(cmd *exec.Cmd, priority Priority, started func()) error {
	cmd.SysProcAttr = childAttributes()
	runtime.LockOSThread() // Pdeathsig is sent when the thread ends that started the child
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return err
	}
	lowerPriority(cmd.Process.Pid, priority)
	started()
	return cmd.Wait()
}

// Tail stores the last bytes that were written to it, for a child's error messages.
type Tail []byte

func (t *Tail) Write(b []byte) (int, error) {
	const size = 400
	*t = append(*t, b...)
	*t = (*t)[max(len(*t)-size, 0):]
	return len(b), nil
}

// String returns the text as one line of valid UTF-8.
func (t *Tail) String() string {
	return strings.Join(strings.Fields(strings.ToValidUTF8(string(*t), "")), " ")
}

// MaxPixels is the value of -max_pixels, which bounds the memory of a decoder. It admits a 5K screen.
const MaxPixels = "16777216"

// X264Tools returns the coding tools of an H.264 profile that the preset ultrafast omits although they cost little.
func X264Tools(profile string) string {
	return map[string]string{"baseline": "deblock=0,0", "main": "deblock=0,0:cabac=1", "high": "deblock=0,0:cabac=1:8x8dct=1"}[profile]
}
