package node

import (
	"os/exec"
	"syscall"
)

// killWithParent ends the command even if the test binary panics or is killed.
func killWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
}
