package ffmpeg

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
}

// lowerPriority applies a priority to all threads of a child. Later threads inherit it. If a sandbox refuses the policy
// SCHED_IDLE, the nice value remains.
func lowerPriority(pid int, priority Priority) {
	own, _ := unix.Getpriority(unix.PRIO_PROCESS, 0) // the system call returns 20 minus the nice value
	nice := min(max(20-own, 0)+int(priority), int(Idle))
	_ = unix.Setpriority(unix.PRIO_PGRP, pid, nice) // it fails only if the child has ended
	if priority != Idle {
		return
	}
	idle := unix.SchedAttr{Policy: unix.SCHED_IDLE, Nice: int32(Idle)}
	_ = unix.SchedSetAttr(pid, &idle, 0)
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, thread := range threads {
		if id, err := strconv.Atoi(thread.Name()); err == nil {
			_ = unix.SchedSetAttr(id, &idle, 0)
		}
	}
}

// resizePipe enlarges a pipe to at most the default of fs.pipe-max-size. A refusal only costs speed.
func resizePipe(f *os.File, size int) {
	if conn, err := f.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, min(size, 1<<20)) })
	}
}

// readCPUTime reads the clock that clock_getcpuclockid(3) would return. It returns 0 if the process has ended.
func readCPUTime(pid int) time.Duration {
	const schedulerClock = 2
	var t unix.Timespec
	if unix.ClockGettime(int32(^pid<<3|schedulerClock), &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}
