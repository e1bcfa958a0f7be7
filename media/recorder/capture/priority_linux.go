package capture

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// runAtLowPriority runs a command at the lowest priority, and has it killed if this process dies. Signals
// for this process's group, such as a terminal's SIGINT, do not reach the command.
func runAtLowPriority(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	runtime.LockOSThread() // the signal is sent when the thread ends that started the child
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return err
	}
	lowerPriority(cmd.Process.Pid)
	return cmd.Wait()
}

// lowerPriority gives all threads of a child the policy SCHED_IDLE, under which any other thread preempts them
// immediately. Later threads inherit it. If a sandbox refuses the policy, the nice value remains.
func lowerPriority(pid int) {
	const nicest = 19
	idle := unix.SchedAttr{Policy: unix.SCHED_IDLE, Nice: nicest}
	_ = unix.Setpriority(unix.PRIO_PGRP, pid, nicest) // it fails only if the child has ended
	_ = unix.SchedSetAttr(pid, &idle, 0)
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, thread := range threads {
		if id, err := strconv.Atoi(thread.Name()); err == nil {
			_ = unix.SchedSetAttr(id, &idle, 0)
		}
	}
}
