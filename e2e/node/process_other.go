//go:build !linux

package node

import "os/exec"

func killWithParent(*exec.Cmd) {}
