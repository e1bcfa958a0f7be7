package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// checkClock checks that the kernel's clock is synchronized. With a wrong clock, valid tokens and certificates are
// rejected.
func checkClock(context.Context, *checkup) []finding {
	const what = "clock"
	var t unix.Timex
	if _, err := unix.Adjtimex(&t); err != nil {
		return []finding{{what, "warn", "cannot read the synchronization status: " + err.Error(), ""}}
	}
	if t.Status&unix.STA_UNSYNC != 0 {
		return []finding{{what, "warn", "is not synchronized", "run an NTP client (systemd-timesyncd, chrony)"}}
	}
	return []finding{{what, "ok", "is synchronized", ""}}
}

const (
	enoughFiles  = 16384
	enoughBuffer = 2 << 20 // UDP socket buffer, in bytes
)

// checkSystem checks system limits that matter only under load.
func checkSystem(_ context.Context, p *checkup) []finding {
	var found []finding
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err == nil {
		f := finding{"open files", "ok", fmt.Sprintf("the limit is %d", limit.Cur), ""}
		if limit.Max < enoughFiles {
			f.Grade, f.Advice = "warn", fmt.Sprintf("each client needs a file descriptor: raise the limit to %d (LimitNOFILE= in the unit, or ulimit -n)", enoughFiles)
		}
		found = append(found, f)
	}
	for _, key := range []string{"net.core.rmem_max", "net.core.wmem_max"} {
		data, err := os.ReadFile(p.kernel + "/" + strings.ReplaceAll(key, ".", "/"))
		n, bad := strconv.Atoi(strings.TrimSpace(string(data)))
		if err != nil || bad != nil {
			continue // not exposed in this container
		}
		f := finding{"udp buffer", "ok", fmt.Sprintf("%s is %d", key, n), ""}
		if n < enoughBuffer {
			f.Grade, f.Advice = "warn", fmt.Sprintf("bursts of video may be lost: sysctl -w %s=%d", key, enoughBuffer)
		}
		found = append(found, f)
	}
	return found
}

// terminalWidth returns the width of a terminal in columns, or 0 if it is unknown.
func terminalWidth(f *os.File) int {
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0
	}
	return int(size.Col)
}
