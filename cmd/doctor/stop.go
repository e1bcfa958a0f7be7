package doctor

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// checkStop warns if systemd would kill the node before its drain ends.
func checkStop(_ context.Context, c *checkup) []Finding {
	const usual = 90 * time.Second // DefaultTimeoutStopSec
	needs := c.cfg.Drain.Timeout + c.cfg.Drain.Spread
	if !c.systemd || needs <= usual || c.notifies {
		return nil
	}
	return []Finding{{
		"drain.timeout", "warn", fmt.Sprintf("a drain can take %s, but by default systemd kills a service %s after the stop signal", needs, usual),
		fmt.Sprintf("set Type=notify in the unit (as the packaged unit does) so that the node can extend the timeout, set TimeoutStopSec=%d, or lower drain.timeout", int((needs + time.Minute).Seconds())),
	}}
}

// unitNotifies reports whether the node's unit file under root has Type=notify. The node can then extend its own
// stop timeout.
func unitNotifies(root string) bool {
	for _, dir := range []string{"etc", "usr/local/lib", "usr/lib"} {
		if unit, err := os.ReadFile(filepath.Join(root, dir, "systemd/system/dragoman.service")); err == nil {
			return strings.Contains(string(unit), "\nType=notify")
		}
	}
	return false
}
