package capture

import (
	"os/exec"
	"runtime"
	"syscall"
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
	// FFmpeg starts its threads much later, and they inherit the priority. The call fails only if the child has ended.
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, cmd.Process.Pid, 19)
	return cmd.Wait()
}
