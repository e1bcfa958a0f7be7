package ffmpeg

import (
	"bytes"
	"fmt"
	"os"
	"slices"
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
	for _, id := range listThreads(pid) {
		_ = unix.SchedSetAttr(id, &idle, 0)
	}
}

func listThreads(pid int) (ids []int) {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // it fails if the process has ended
	for _, thread := range threads {
		if id, err := strconv.Atoi(thread.Name()); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// isBusy reports whether a thread has the state R or D; see proc_pid_stat(5). A thread that a cgroup throttles has R.
func isBusy(pid int) bool {
	return slices.ContainsFunc(listThreads(pid), func(id int) bool {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/stat", pid, id)) // it fails if the thread has ended
		_, state, _ := bytes.CutLast(stat, []byte(") "))
		return len(state) > 0 && (state[0] == 'R' || state[0] == 'D')
	})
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
