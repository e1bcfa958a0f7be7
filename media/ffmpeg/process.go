package ffmpeg

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

// reuseMemory stops glibc from returning each raw frame to the kernel, after which the next one faults its pages in again.
// That costs FFmpeg 5.1 up to a tenth of an encoder's CPU time.
const reuseMemory = "GLIBC_TUNABLES=glibc.malloc.mmap_threshold=33554432:glibc.malloc.trim_threshold=67108864:glibc.malloc.arena_max=1"

// Job describes a child that reads its standard input and writes its standard output.
type Job struct {
	Args     []string
	Priority Priority
	// InputBuffer and OutputBuffer are the wanted capacities of the pipes in bytes; 0: the system's default. A pipe that
	// holds a whole raw frame saves context switches.
	InputBuffer, OutputBuffer int
}

// Process is a running child. One goroutine may write to it while another reads.
type Process interface {
	io.ReadWriter
	// Close kills the child if it still runs, waits for it, and interrupts Read and Write. The error has the child's exit
	// status and its last messages, and is nil if Close has killed it. Close is idempotent and safe for concurrent use.
	Close() error
	// Activity may be called concurrently with the other methods. Its result is undefined after the child's exit.
	Activity() Activity
}

// StartFunc starts a child. Runner.Start is one; tests use fakes.
type StartFunc func(Job) (Process, error)

// Runner starts children, and counts their CPU time. Its methods are safe for concurrent use.
type Runner struct {
	Program string // the path of FFmpeg

	mu      sync.Mutex
	running map[int]time.Duration // by process ID: the latest reading of the CPU time
	ended   time.Duration
}

type process struct {
	in, out *os.File
	pid     int
	kill    context.CancelFunc
	done    chan struct{}
	err     error // valid after done is closed
}

// Start starts a child. The caller must close it, also after it has exited.
func (r *Runner) Start(job Job) (Process, error) {
	childIn, in, err := openPipe(job.InputBuffer)
	if err != nil {
		return nil, err
	}
	defer childIn.Close()
	out, childOut, err := openPipe(job.OutputBuffer)
	if err != nil {
		return nil, errors.Join(err, in.Close())
	}
	defer childOut.Close()
	ctx, kill := context.WithCancel(context.Background())
	p := &process{in: in, out: out, kill: kill, done: make(chan struct{})}
	var stderr Tail
	cmd, started := Command(ctx, r.Program, job.Args...), make(chan struct{})
	cmd.Stdin, cmd.Stdout, cmd.Stderr = childIn, childOut, &stderr
	cmd.Env = append(cmd.Env, reuseMemory)
	go func() {
		defer close(p.done)
		err := run(cmd, job.Priority, func() {
			r.addChild(cmd.Process.Pid)
			close(started)
		})
		if state := cmd.ProcessState; state != nil {
			r.removeChild(state)
			if state.Success() || ctx.Err() != nil && !state.Exited() {
				return
			}
		}
		if p.err = fmt.Errorf("FFmpeg failed: %w", err); len(stderr) > 0 {
			p.err = fmt.Errorf("%w: %s", p.err, &stderr)
		}
	}()
	select {
	case <-started:
	case <-p.done:
		if cmd.Process == nil {
			return nil, p.Close()
		}
	}
	p.pid = cmd.Process.Pid
	return p, nil
}

func openPipe(size int) (r, w *os.File, err error) {
	if r, w, err = os.Pipe(); err != nil {
		return nil, nil, fmt.Errorf("cannot create a pipe for FFmpeg: %w", err)
	}
	if size > 0 {
		resizePipe(w, size)
	}
	return r, w, nil
}

func (p *process) Write(b []byte) (int, error) { return p.in.Write(b) }

// Read waits briefly for the child's exit at the end of its output, so that Close can report the reason.
func (p *process) Read(b []byte) (int, error) {
	n, err := p.out.Read(b)
	if errors.Is(err, io.EOF) {
		select {
		case <-p.done:
		case <-time.After(100 * time.Millisecond):
		}
	}
	return n, err
}

func (p *process) Activity() Activity {
	return Activity{CPUTime: readCPUTime(p.pid), Busy: isBusy(p.pid)}
}

func (p *process) Close() error {
	p.kill()
	<-p.done // before the pipes are closed, at which the child would fail by itself
	p.in.Close()
	p.out.Close()
	return p.err
}

func (r *Runner) addChild(pid int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running == nil {
		r.running = map[int]time.Duration{}
	}
	r.running[pid] = 0
}

func (r *Runner) removeChild(state *os.ProcessState) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended += max(state.UserTime()+state.SystemTime(), r.running[state.Pid()])
	delete(r.running, state.Pid())
}

// CPUTime returns the user and system time of all children so far. It never decreases. Only Linux counts a child
// before it has exited.
func (r *Runner) CPUTime() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	total := r.ended
	for pid, before := range r.running {
		r.running[pid] = max(before, readCPUTime(pid))
		total += r.running[pid]
	}
	return total
}

// Children returns the number of running children.
func (r *Runner) Children() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.running)
}
