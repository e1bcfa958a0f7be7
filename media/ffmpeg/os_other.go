//go:build !linux

package ffmpeg

import (
	"os"
	"syscall"
	"time"
)

func childAttributes() *syscall.SysProcAttr { return nil }

func lowerPriority(int, Priority) {}

func resizePipe(*os.File, int) {}

func readCPUTime(int) time.Duration { return 0 }

func isBusy(int) bool { return false }
