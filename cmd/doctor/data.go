package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"dragoman/bridge/store"
	"dragoman/cmd/serve"
)

// checkData checks that the data directory and the files of the store are usable, without writing to them.
func checkData(_ context.Context, c *checkup) []Finding {
	const what = "data directory"
	var found []Finding
	switch {
	case c.cfg.DataDir != "":
		found = append(found, checkDirectory(c, what, c.cfg.DataDir))
	case c.cfg.Store.Temporary && !c.cfg.HasPersistentStore():
		found = append(found, Finding{"store.temporary", "warn", "rooms, passwords, links and tokens are lost at every restart", "set data_dir instead"})
	}
	file := serve.SQLiteFile(c.cfg)
	if file != "" && filepath.Dir(file) != filepath.Clean(c.cfg.DataDir) { // SQLite creates its log beside the file
		found = append(found, checkDirectory(c, "store.url", filepath.Dir(file)))
	}
	if file != "" {
		found = append(found, checkOwnFiles(what, mayRead|mayWrite, "cannot write to ", file, file+"-wal", file+"-shm", file+"-journal")...)
	}
	if c.cfg.DataDir != "" && !c.cfg.Cluster.Enabled() {
		found = append(found, checkOwnFiles(what, mayRead, "cannot read ", filepath.Join(c.cfg.DataDir, "identity.key"))...)
	}
	return found
}

// checkOwnFiles checks the access to files that the node has created. It skips those that it cannot find.
func checkOwnFiles(what string, mode uint32, failure string, names ...string) (found []Finding) {
	for _, name := range names {
		if _, err := os.Stat(name); err != nil {
			continue
		}
		if err := access(name, mode); errors.Is(err, fs.ErrPermission) {
			found = append(found, Finding{what, "fail", failure + name + ": " + err.Error(), ownAdvice(name, "rw")})
		}
	}
	return found
}

// checkTranscriptDir checks transcripts.dir. The node needs it to start only if it records from the start.
func checkTranscriptDir(_ context.Context, p *checkup) []Finding {
	c := p.cfg.Transcripts
	if c.Dir == "" {
		return nil
	}
	f := checkDirectory(p, "transcripts.dir", c.Dir)
	if f.Grade == "fail" && len(c.Dialects)+len(c.Rooms) == 0 {
		f.Grade = "warn"
	}
	return []Finding{f}
}

// checkDirectory checks that the node can write to a directory, or create it.
func checkDirectory(c *checkup, what, dir string) Finding {
	dir = absolute(dir)
	existing := nearestExisting(dir)
	info, unreachable := os.Stat(existing)
	switch err := access(existing, mayRead|mayWrite|mayEnter); {
	case errors.Is(unreachable, fs.ErrPermission):
		return Finding{what, "fail", "user " + userName() + " cannot reach " + dir, grantAdvice(dir)}
	case unreachable != nil || !info.IsDir():
		return Finding{what, "fail", dir + " is not a directory", "configure another path"}
	case errors.Is(err, syscall.EROFS):
		return Finding{what, "fail", dir + " is on a read-only file system", "mount it writable, or configure another path"}
	case existing != dir && (err == nil || isBelow(dir, c.unit.stateDirs()...)):
		return Finding{what, "ok", dir + " does not exist; the node creates it when it needs it", ""}
	case existing != dir:
		return Finding{what, "fail", "cannot create " + dir + ": " + err.Error(), "install -d -m 700 -o " + userName() + " -g " + groupName() + " " + quote(dir)}
	case err != nil:
		return Finding{what, "fail", "cannot write to " + dir + ": " + err.Error(), ownAdvice(dir, "rwx")}
	}
	return Finding{what, "ok", dir + " is writable", ""}
}

// absolute returns the absolute form of a path, or the path itself if the working directory is unknown.
func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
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
func checkStore(ctx context.Context, c *checkup) []Finding {
	if !c.cfg.HasPersistentStore() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	c.storeNodes, c.storeErr = serve.PingStore(ctx, c.cfg, c.running)
	found := []Finding{describeStore(serve.SQLiteFile(c.cfg), c.storeErr)}
	isReachable := c.storeErr == nil || errors.Is(c.storeErr, store.ErrNoStore)
	if isReachable && serve.SQLiteFile(c.cfg) == "" {
		found = append(found, describeServers(serve.ListStoreServers(ctx, c.cfg))...)
		found = append(found, describeRoundTrip(store.MeasureRoundTrip(ctx, string(c.cfg.Store.URL))))
	}
	if file, n, err := serve.CountUnusedSQLite(ctx, c.cfg); n > 0 || err != nil {
		found = append(found, Finding{
			"data directory", "warn", "the SQLite store " + file + " is unused, because store.url names another database",
			`move the data with "dragoman store backup --from-data-dir" and "dragoman store restore", or delete the file`,
		})
	}
	return found
}

// describeRoundTrip grades the result of store.MeasureRoundTrip.
func describeRoundTrip(took time.Duration, err error) Finding {
	const what = "database latency"
	if err != nil {
		return Finding{what, "warn", "not measured: " + errorCause(err), store.PostgresAdvice(err)}
	}
	text := fmt.Sprintf("a round trip takes %.1f ms", took.Seconds()*1000)
	if took <= store.MaxRoundTrip {
		return Finding{what, "ok", text, ""}
	}
	return Finding{
		what, "warn", fmt.Sprintf("%s; the supported maximum is %d ms", text, store.MaxRoundTrip.Milliseconds()),
		"joins take seconds: move the node closer to PostgreSQL, or give its site its own database and federate the rooms",
	}
}

// describeStore grades the result of serve.PingStore. file is empty for PostgreSQL.
func describeStore(file string, err error) Finding {
	what := "store.url"
	if file != "" {
		what = "store"
	}
	switch {
	case err == nil:
		return Finding{what, "ok", "the database is reachable, and its schema and key fit this node", ""}
	case errors.Is(err, store.ErrNoStore):
		return Finding{what, "ok", "the database is empty; the node creates the store at its first start", ""}
	case errors.Is(err, store.ErrWrongKey):
		return Finding{what, "fail", err.Error(), ""} // the error includes advice
	case file == "":
		return Finding{what, "fail", errorCause(err), store.PostgresAdvice(err)}
	case errors.Is(err, syscall.ENOSPC):
		return Finding{what, "warn", "not checked: " + err.Error(), "free some space, or set TMPDIR"}
	case errors.Is(err, fs.ErrPermission):
		return Finding{what, "fail", err.Error(), "fix the permissions of this file"}
	case strings.Contains(err.Error(), "not a database") || strings.Contains(err.Error(), "malformed"): // SQLite's texts
		return Finding{what, "fail", file + " is corrupt: " + errorCause(err), "move it and its -wal, -shm and -journal files away, and run \"dragoman store restore\" with a backup"}
	}
	return Finding{what, "fail", errorCause(err), ""}
}
