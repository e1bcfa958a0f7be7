package doctor

import (
	"context"
	"os"
	"path/filepath"
)

// checkData checks that the data directory is writable.
func checkData(_ context.Context, p *checkup) []Finding {
	const what = "data directory"
	if p.cfg.DataDir == "" {
		if p.cfg.Dev {
			return nil
		}
		return []Finding{{what, "warn", "not set: clients' IDs and tokens become invalid at every restart", "set data_dir"}}
	}
	f, err := os.CreateTemp(p.cfg.DataDir, ".doctor-*")
	if err != nil {
		return []Finding{{what, "fail", err.Error(), "make " + filepath.Clean(p.cfg.DataDir) + " writable for the user that runs the node"}}
	}
	_ = f.Close()
	_ = os.Remove(f.Name())
	return []Finding{{what, "ok", p.cfg.DataDir + " is writable", ""}}
}
