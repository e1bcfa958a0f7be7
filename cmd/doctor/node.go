package doctor

import (
	"context"
	"time"

	"dragoman/cmd/ctl"
	"dragoman/dialects"
)

// checkNode reports whether a node is running, and records that for the later checks.
func checkNode(ctx context.Context, p *checkup) []Finding {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	p.admin = "http://" + dialects.Reachable(p.cfg.Admin.Listen)
	client := &ctl.Client{Base: p.admin}
	if err := client.Health(ctx, "livez"); err != nil {
		return []Finding{{"node", "ok", "not running", ""}}
	}
	p.running = true
	if err := client.Health(ctx, "readyz"); err != nil {
		return []Finding{{"node", "warn", "running, but not ready for new clients: " + err.Error(), ""}}
	}
	return []Finding{{"node", "ok", "running and ready", ""}}
}
