package doctor

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	enoughFiles  = 16384
	enoughBuffer = 2 << 20 // UDP socket buffer, in bytes
)

// checkSystem checks system limits that matter only under load.
func checkSystem(_ context.Context, p *checkup) []Finding {
	var found []Finding
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err == nil {
		f := Finding{"open files", "ok", fmt.Sprintf("the limit is %d", limit.Cur), ""}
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
		f := Finding{"udp buffer", "ok", fmt.Sprintf("%s is %d", key, n), ""}
		if n < enoughBuffer {
			f.Grade, f.Advice = "warn", fmt.Sprintf("bursts of video may be lost: sysctl -w %s=%d", key, enoughBuffer)
		}
		found = append(found, f)
	}
	return found
}
