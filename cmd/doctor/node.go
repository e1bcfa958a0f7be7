package doctor

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/config/textfile"
	"dragoman/dialects"
	"dragoman/dialects/admin"
)

// checkNode reports whether a node is running, and records that for the later checks.
func checkNode(ctx context.Context, c *checkup) []Finding {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	c.admin = "http://" + dialects.Reachable(c.cfg.Admin.Listen)
	client := &ctl.Client{Base: c.admin}
	if err := client.Health(ctx, "livez"); err != nil {
		return []Finding{{"node", "ok", "not running", ""}}
	}
	c.running = true
	if err := client.Health(ctx, "readyz"); err != nil {
		return []Finding{{"node", "warn", "running, but not ready for new clients: " + err.Error(), ""}}
	}
	return []Finding{{"node", "ok", "running and ready", ""}}
}

// checkPending checks that a running node uses the current content of its configuration file.
func checkPending(ctx context.Context, c *checkup) (found []Finding) {
	const what = "running configuration"
	if !c.running {
		return nil
	}
	pending, err := (&ctl.Client{Base: c.admin, Key: c.adminKey}).Pending(ctx)
	if err != nil {
		advice := "if the node runs an older version than this command, restart it"
		if r, ok := errors.AsType[*ctl.Refusal](err); ok && r.Status == http.StatusUnauthorized {
			advice = "pass a key of the running node with --key-file or DRAGOMAN_ADMIN_KEY; if admin.keys has changed, reload the node with SIGHUP"
		}
		return []Finding{{what, "warn", "not compared with the file: " + err.Error(), advice}}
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
		found = []Finding{{what, "ok", "is up to date", ""}}
	}
	return slices.Concat(found, compareRooms(pending), compareNodes(pending))
}

// compareNodes reports the other keys in which the cluster's nodes differ. It only warns, because every rollout has that state.
func compareNodes(pending admin.Pending) (found []Finding) {
	const what = "shared configuration"
	for _, n := range pending.DifferingNodes {
		found = append(found, Finding{what, "warn", "differs on " + n.Node + ": " + strings.Join(n.Keys, ", "), "give all nodes the same values, and reload or restart them"})
	}
	if nodes := strings.Join(pending.UncomparedNodes, ", "); nodes != "" {
		found = append(found, Finding{what, "warn", "not compared with " + nodes, "repeat the check when those nodes have started with this version"})
	}
	return found
}

// compareRooms reports the configured rooms on which the cluster's nodes disagree.
func compareRooms(pending admin.Pending) (found []Finding) {
	const what = "rooms"
	for _, r := range pending.DifferingRooms {
		text := fmt.Sprintf("%s differs or is missing on %s; the definition of %s applies", r.Room, strings.Join(r.Others, ", "), strings.Join(r.Nodes, ", "))
		found = append(found, Finding{what, "warn", text, "give all nodes the same rooms, and reload them"})
	}
	if nodes := strings.Join(pending.UnknownNodes, ", "); nodes != "" {
		found = append(found, Finding{what, "warn", "not compared with " + nodes + ", whose rooms are not in the database", "wait for the start of those nodes, or check their store.url"})
	}
	return found
}

// FindAdminKey returns a key that the configuration contains, or the file admin.key that "config init" writes beside
// it, if the configuration has its hash. It prefers a key with full access, and returns "" if there is none at all.
func FindAdminKey(keys []config.AdminKey, configFile string) (readOnly bridge.Secret) {
	beside, err := textfile.ReadSecret(filepath.Join(filepath.Dir(configFile), "admin.key"))
	sum := sha256.Sum256([]byte(beside))
	for _, k := range keys {
		key := k.Key
		if err == nil && strings.EqualFold(k.Hash, hex.EncodeToString(sum[:])) {
			key = bridge.Secret(beside)
		}
		if key != "" && !k.ReadOnly {
			return key
		}
		readOnly = cmp.Or(readOnly, key)
	}
	return readOnly
}
