package serve

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// readCPUQuota returns the lowest CPU limit of the process's cgroup and its ancestors, in thousandths of a core, or 0
// if there is none. GOMAXPROCS is no substitute: the runtime rounds the limit up, and to at least two cores.
func readCPUQuota(root fs.FS) (lowest int64) {
	read := func(name ...string) string {
		data, _ := fs.ReadFile(root, path.Join(name...)) // a missing file sets no limit
		return strings.TrimSpace(string(data)) + " "
	}
	for line := range strings.Lines(read("proc/self/cgroup")) {
		_, line, _ = strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(line, ":")
		mount, files := "sys/fs/cgroup", []string{"cpu.max"}
		if slices.Contains(strings.Split(controllers, ","), "cpu") { // cgroup v1
			mount, files = "sys/fs/cgroup/cpu", []string{"cpu.cfs_quota_us", "cpu.cfs_period_us"}
		} else if controllers != "" {
			continue
		}
		// In a container, the group may be mounted as the root.
		for dir := path.Join(mount, group); strings.HasPrefix(dir, mount); dir = path.Dir(dir) {
			text := ""
			for _, file := range files {
				text += read(dir, file)
			}
			var quota, period int64
			if _, err := fmt.Sscan(text, &quota, &period); err == nil && quota > 0 && period > 0 {
				limit := 1000 * quota / period
				lowest = min(cmp.Or(lowest, limit), limit)
			}
		}
	}
	return lowest
}

// availableCores returns the number of cores that the process can use.
func (e *env) availableCores() float64 {
	if quota := e.cpuQuota.Load(); quota > 0 {
		return min(float64(e.cores), float64(quota)/1000)
	}
	return float64(e.cores)
}
