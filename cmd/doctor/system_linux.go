package doctor

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const enoughFiles = 16384

// checkDisk checks the free space on the file system of the data directory.
func checkDisk(_ context.Context, c *checkup) []Finding {
	var s unix.Statfs_t
	if c.cfg.DataDir == "" || unix.Statfs(nearestExisting(c.cfg.DataDir), &s) != nil || s.Blocks == 0 {
		return nil // checkData reports an unusable directory, and some file systems have no size
	}
	return []Finding{gradeDisk(c.cfg.DataDir, s.Bavail*uint64(s.Bsize), s.Files > 0 && s.Ffree == 0)}
}

// gradeDisk grades the free space, in bytes.
func gradeDisk(dir string, free uint64, noInodes bool) Finding {
	const what, full, low = "disk", 1 << 20, 100 << 20
	text, advice := fmt.Sprintf("%d MiB are free for %s", free>>20, dir), "free some space, or move data_dir"
	switch {
	case noInodes:
		return Finding{what, "fail", "is full: no inodes are free for " + dir, "delete files, or move data_dir"}
	case free < full:
		return Finding{what, "fail", "is full: " + text, advice}
	case free < low:
		return Finding{what, "warn", "is almost full: " + text, advice}
	}
	return Finding{what, "ok", text, ""}
}

// checkSystem checks system limits that matter only under load.
func checkSystem(ctx context.Context, c *checkup) []Finding {
	var found []Finding
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err == nil {
		if soft, hard, both := strings.Cut(c.unit.last("LimitNOFILE"), ":"); soft != "" {
			if !both {
				hard = soft
			}
			limit.Max, _ = strconv.ParseUint(strings.Replace(hard, "infinity", "1048576", 1), 10, 64) // 0 warns
			limit.Cur = limit.Max                                                                     // Go raises the soft limit
		}
		f := Finding{"open files", "ok", fmt.Sprintf("the limit is %d", limit.Cur), ""}
		if limit.Max < enoughFiles {
			f.Grade, f.Advice = "warn", fmt.Sprintf("each client needs a file descriptor: raise the limit to %d (LimitNOFILE= in the unit, or ulimit -n), and restart the node", enoughFiles)
		}
		found = append(found, f)
	}
	return append(found, checkBuffers(ctx, c)...)
}
