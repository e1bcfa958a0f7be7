package doctor

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dragoman/bridge/store"
	"dragoman/cmd/serve"
)

// Modes of access, as in access(2).
const mayRead, mayWrite, mayEnter = 4, 2, 1

// checkData checks that the data directory and the SQLite files are writable, without writing to them.
func checkData(_ context.Context, p *checkup) []Finding {
	const what = "data directory"
	dir := filepath.Clean(p.cfg.DataDir)
	if p.cfg.DataDir == "" {
		if p.cfg.Dev {
			return nil
		}
		return []Finding{{what, "warn", "not set: clients' IDs and tokens become invalid at every restart", "set data_dir"}}
	}
	existing, owner := nearestExisting(dir), userName()+":"+groupName()
	err := access(existing, mayWrite|mayEnter)
	switch {
	case existing != dir && (err == nil || isBelow(dir, p.unit.stateDirs()...)):
		return []Finding{{what, "ok", dir + " does not exist; it is created at the first start", ""}}
	case existing != dir:
		return []Finding{{what, "fail", "cannot create " + dir + ": " + err.Error(), "mkdir -p " + dir + " && chown " + owner + " " + dir}}
	case err != nil:
		return []Finding{{what, "fail", "cannot write to " + dir + ": " + err.Error(), "make " + dir + " writable for user " + userName()}}
	}
	var found []Finding
	if file := serve.SQLiteFile(p.cfg); file != "" {
		for _, name := range []string{file, file + "-wal", file + "-shm"} {
			if err := access(name, mayRead|mayWrite); err != nil && !errors.Is(err, fs.ErrNotExist) {
				found = append(found, Finding{what, "fail", "cannot write to " + name + ": " + err.Error(), "chown " + owner + " " + name + " && chmod u+rw " + name})
			}
		}
	}
	if len(found) > 0 {
		return found
	}
	return []Finding{{what, "ok", dir + " is writable", ""}}
}

// nearestExisting returns a path if it exists, and otherwise its closest ancestor that does.
func nearestExisting(path string) string {
	for {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) || path == filepath.Dir(path) {
			return path
		}
		path = filepath.Dir(path)
	}
}

// checkStore checks that the node can open its database.
func checkStore(ctx context.Context, p *checkup) []Finding {
	if p.cfg.DataDir == "" && p.cfg.Store.URL == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	what, advice := "store.url", "start the database, or correct store.url: the user and the database must exist, and the password must match"
	if file := serve.SQLiteFile(p.cfg); file != "" {
		what, advice = "store", "check the owner of "+file+", and run \"dragoman store check\""
	}
	switch err := serve.PingStore(ctx, p.cfg, p.running); {
	case errors.Is(err, store.ErrNoStore):
		return []Finding{{what, "ok", "the database is empty; the node creates the store at its first start", ""}}
	case errors.Is(err, store.ErrWrongKey):
		return []Finding{{what, "fail", err.Error(), ""}} // the error includes advice
	case err != nil:
		return []Finding{{what, "fail", errorCause(err), advice}}
	}
	return []Finding{{what, "ok", "the database is reachable, and its schema and key fit this node", ""}}
}
