package doctor

import (
	"context"
	"net/http"
	"strings"
	"time"

	"dragoman/cmd/ctl"
	"dragoman/cmd/serve"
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

// checkPending checks that a running node uses the current content of its configuration file.
func checkPending(ctx context.Context, p *checkup) (found []Finding) {
	const what = "running configuration"
	if !p.running {
		return nil
	}
	var pending serve.Pending
	if err := (&ctl.Client{Base: p.admin}).Do(ctx, http.MethodGet, serve.PendingPath, nil, &pending); err != nil {
		return []Finding{{what, "warn", "not compared with the file: " + err.Error(), "if the node runs an older version than this command, restart it"}}
	}
	if pending.Invalid {
		return []Finding{{what, "fail", "the node cannot load its configuration again, so a restart would fail", "run \"dragoman node reload\" to see the error"}}
	}
	if len(pending.Reload) > 0 {
		found = append(found, Finding{what, "warn", "is out of date: " + strings.Join(pending.Reload, ", "), "run \"dragoman node reload\""})
	}
	if len(pending.Restart) > 0 {
		found = append(found, Finding{what, "warn", "is out of date: " + strings.Join(pending.Restart, ", "), "restart the node; a reload does not apply these keys"})
	}
	if len(found) == 0 {
		return []Finding{{what, "ok", "is up to date", ""}}
	}
	return found
}
