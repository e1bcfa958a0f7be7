package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dragoman/bridge/store/staging"
)

// A restore never writes to a SQLite store. It changes a copy, and renames that. SQLite applies a journal or a write-ahead
// log to whichever file has the store's name, so one from an interrupted restore would destroy a file that is moved there.

// restoreFile replaces the SQLite file at path, which is the target of any symbolic link in cfg.URL.
func (b *Backup) restoreFile(ctx context.Context, cfg Config, path string, o RestoreOptions) (all Counts, err error) {
	old := &replacedFile{path: path}
	defer func() { err = errors.Join(err, old.close()) }()
	if err := old.lockIfUsed(ctx, o.Replace); err != nil {
		return nil, err
	}
	next, err := staging.Create(path)
	if err != nil {
		return nil, err
	}
	defer func() {
		EmptyFile(next.Name())
		err = errors.Join(err, next.Discard())
	}()
	stopFlushing := flushSteadily(ctx, next.File)
	if err = old.copyTo(next); err == nil {
		all, err = b.restoreCopy(ctx, cfg, next.Name(), o)
	}
	stopFlushing()
	if err != nil {
		return nil, err
	}
	return all, old.replaceWith(ctx, next, o)
}

// restoreCopy restores into a copy of the SQLite file in cfg.URL.
func (b *Backup) restoreCopy(ctx context.Context, cfg Config, copyPath string, o RestoreOptions) (all Counts, err error) {
	path := strings.TrimPrefix(cfg.URL, "sqlite:")
	cfg.URL = "sqlite:" + copyPath
	db, err := openWith(ctx, cfg, func(db *DB, ctx context.Context) error {
		_, err := db.write.ExecContext(ctx, bulkCache+`; PRAGMA journal_mode = OFF`) // a failed copy is discarded
		if err == nil {
			_, err = db.write.ExecContext(ctx, sortFilesIn(filepath.Dir(copyPath)))
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	err = runTx(ctx, db.write, nil, func(ctx context.Context, tx *sql.Tx) error {
		earlier, err := db.readFileIDs(ctx, tx, identifyFile(path))
		if err != nil {
			return err
		}
		if all, err = b.replaceContent(ctx, db, tx, o); err != nil {
			return err
		}
		if db.fileID == copyPath { // the system identifies files by their names
			return nil
		}
		return writeFileIDs(ctx, tx, db.fileID, earlier)
	})
	if err == nil {
		_, err = db.write.ExecContext(ctx, `PRAGMA journal_mode = WAL`)
	}
	return all, errors.Join(err, db.Close())
}

// sortFilesIn returns the statement that sets the directory in which SQLite sorts a large index. The system's temporary
// directory may be read-only, or in memory. The setting applies to the whole process, while the directory exists.
func sortFilesIn(dir string) string {
	return `PRAGMA temp_store_directory = '` + strings.ReplaceAll(dir, `'`, `''`) + `'`
}

const (
	// metaFileIDs lists the ID of a restored SQLite file, and then those of the files that it has replaced, latest first.
	metaFileIDs = "file ids"
	maxFileIDs  = 100
)

// readFileIDs returns the ID of a store's file, and those of its predecessors. A copy has no predecessors.
func (db *DB) readFileIDs(ctx context.Context, tx *sql.Tx, current string) (ids []string, _ error) {
	n, err := count(ctx, tx, db.countTable, "meta")
	if n > 0 {
		err = tx.QueryRowContext(ctx, `SELECT MAX(value) FROM meta WHERE name = $1`, metaFileIDs).Scan(jsonScanner{&ids})
	}
	if len(ids) == 0 || ids[0] != current {
		ids = []string{current}
	}
	return ids, err
}

// writeFileIDs makes the new file the location of a backup that was taken of a predecessor, so that its queues are sent.
func writeFileIDs(ctx context.Context, tx *sql.Tx, id string, earlier []string) error {
	ids, err := json.Marshal(slices.Concat([]string{id}, earlier[:min(len(earlier), maxFileIDs)]))
	if err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, putMeta, metaFileIDs, string(ids)); err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, `UPDATE meta SET value = $1 WHERE name = $2 AND value IN (SELECT value FROM json_each($3))`, id, metaLocation, string(ids))
	return err
}

// replacedFile is the SQLite file that a restore replaces. It may be empty or missing.
type replacedFile struct {
	path string
	db   *DB      // holds the lock; nil before
	file *os.File // closing any descriptor of a file releases the process's locks on it
}

// lockIfUsed locks a file with content, if a restore may replace it.
func (r *replacedFile) lockIfUsed(ctx context.Context, replace bool) error {
	if !hasContent(r.path) {
		return r.requireNoLog()
	}
	if hasContent(r.path + "-wal") { // of a crashed node; closing a writable connection would move it into the file
		db, err := openUnconverted(r.path, "ro")
		if err != nil {
			return err
		}
		if err := errors.Join(db.checkReplaceable(ctx, replace), db.Close()); err != nil {
			return err
		}
	}
	if err := r.open(); err != nil {
		return err
	}
	if err := r.db.checkReplaceable(ctx, replace); err != nil {
		return err
	}
	if err := r.lock(ctx); err != nil {
		return err
	}
	_, err := r.db.write.ExecContext(ctx, `PRAGMA wal_checkpoint(TRUNCATE)`)
	return err
}

// requireNoLog protects the latest records of a crashed node whose file was moved away without its log.
func (r *replacedFile) requireNoLog() error {
	if log := r.path + "-wal"; hasContent(log) {
		return fmt.Errorf("%s has the latest records of a store that was moved or deleted: move it next to that store, or delete it", log)
	}
	return nil
}

// lockEmpty locks a file that had no content when the restore started. It creates a missing one.
func (r *replacedFile) lockEmpty(ctx context.Context, setOwner func(string) error) error {
	f, err := os.OpenFile(r.path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err == nil {
		err = errors.Join(setOwner(r.path), f.Close())
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if hasContent(r.path) {
		return errFileChanged
	}
	if err := errors.Join(r.requireNoLog(), r.open()); err != nil {
		return err
	}
	if _, err := r.db.write.ExecContext(ctx, `PRAGMA journal_mode = MEMORY`); err != nil { // the lock would create a journal
		return err
	}
	if err := r.lock(ctx); err != nil || !hasContent(r.path) {
		return err
	}
	return errFileChanged
}

var errFileChanged = errors.New("another process has created or moved the store meanwhile: stop all nodes, and restore again")

func (r *replacedFile) open() (err error) {
	if r.file, err = os.Open(r.path); err == nil {
		r.db, err = openUnconverted(r.path, "rw")
	}
	return err
}

func (r *replacedFile) lock(ctx context.Context) error {
	if err := r.db.lockFile(ctx); err != nil {
		return err
	}
	_, err := r.statUnmoved()
	return err
}

// statUnmoved fails if the open file no longer has the store's name.
func (r *replacedFile) statUnmoved() (fs.FileInfo, error) {
	opened, err := r.file.Stat()
	if err != nil {
		return nil, err
	}
	if named, err := os.Stat(r.path); err != nil || !os.SameFile(opened, named) {
		return nil, errFileChanged
	}
	return opened, nil
}

func (r *replacedFile) copyTo(next *staging.File) (err error) {
	if r.file != nil {
		_, err = io.Copy(next.File, r.file)
	}
	return err
}

// replaceWith gives the new file the name, the owner and the mode of this one.
func (r *replacedFile) replaceWith(ctx context.Context, next *staging.File, o RestoreOptions) error {
	if r.db == nil {
		if err := r.lockEmpty(ctx, o.setOwner); err != nil {
			return err
		}
	}
	info, err := r.statUnmoved()
	if err != nil {
		return err
	}
	if err := next.CopyAccess(info); err != nil {
		return err
	}
	for _, suffix := range []string{"-wal", "-shm", "-journal"} { // they have no records; SQLite leaves those of a moved file
		if err := os.Remove(r.path + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return next.Install()
}

func (r *replacedFile) close() (err error) {
	if r.db != nil {
		err = r.db.Close()
	}
	if r.file != nil {
		r.file.Close()
	}
	return err
}

// openUnconverted opens a SQLite file for reading and locking, and keeps its journal mode. mode is "ro" or "rw".
func openUnconverted(path, mode string) (*DB, error) {
	e, err := openSQLite(path)
	if err != nil {
		return nil, err
	}
	_ = e.write.Close() // it has no connection yet
	query := url.Values{"mode": {mode}, "_pragma": {busyTimeout}}
	if e.write, err = sql.Open("sqlite", "file:"+(&url.URL{Path: path}).EscapedPath()+"?"+query.Encode()); err != nil {
		return nil, errors.Join(err, e.read.Close())
	}
	e.write.SetMaxOpenConns(1)
	return &DB{engine: e}, nil
}

func (db *DB) checkReplaceable(ctx context.Context, replace bool) error {
	return runTx(ctx, db.write, nil, func(ctx context.Context, tx *sql.Tx) error {
		_, err := db.requireReplaceable(ctx, tx, replace)
		return err
	})
}

// followLinks returns the file that SQLite opens for a path, even if that file does not exist yet.
func followLinks(path string) string {
	const maxLinks = 40 // as in Linux; opening a longer chain fails
	for range maxLinks {
		target, err := os.Readlink(path)
		if err != nil {
			break
		}
		if dir, err := filepath.EvalSymlinks(filepath.Dir(path)); err == nil && !filepath.IsAbs(target) {
			target = filepath.Join(dir, target)
		}
		path = target
	}
	return path
}

// removeAbandonedRestores removes the copies that interrupted restores have left beside a SQLite store.
func removeAbandonedRestores(storeURL string) {
	if path, isSQLite := strings.CutPrefix(storeURL, "sqlite:"); isSQLite {
		staging.RemoveAbandoned(filepath.Dir(followLinks(path)))
	}
}

// isFileReplaced reports whether a restore has replaced the SQLite file while the first connection waited for its lock.
func (db *DB) isFileReplaced(storeURL string) bool {
	path, isSQLite := strings.CutPrefix(storeURL, "sqlite:")
	return isSQLite && identifyFile(path) != db.fileID
}
