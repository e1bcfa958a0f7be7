//go:build !linux

package capture

import "os/exec"

// runAtLowPriority runs a command. Only Linux lowers its priority.
func runAtLowPriority(cmd *exec.Cmd) error { return cmd.Run() }
