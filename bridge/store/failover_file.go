package store

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"dragoman/config/textfile"
)

// timelineFile stores the latest timeline for the next start, when only the former primary may be reachable.
type timelineFile struct {
	path     string // empty: there is none
	writable bool   // only a node writes, so that a command leaves no file of another owner
	log      *slog.Logger

	mu      sync.Mutex
	stored  walTimeline
	failing bool
}

// load reads the file. A node starts without a valid one, because it has nothing else to compare with.
func (f *timelineFile) load() walTimeline {
	if f.path == "" {
		return walTimeline{}
	}
	text, err := textfile.ReadBytes(f.path, textfile.MaxSize)
	if err == nil {
		f.stored, err = parseTimeline(strings.TrimSpace(string(text)))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.log.Warn("cannot read the database's last timeline; a former primary is not recognized until its successor is reachable", "file", f.path, "err", err)
	}
	return f.stored
}

// save writes the lineage's timeline if it has changed. The next call repeats a write that has failed.
func (f *timelineFile) save(l *lineage) {
	if f.path == "" || !f.writable {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	t := l.current()
	if t.encode() == "" || t == f.stored {
		return
	}
	err := replaceSmallFile(f.path, t.encode()+"\n")
	if err == nil {
		f.stored = t
	} else if !f.failing {
		f.log.Error("cannot store the database's timeline; after a restart, this node may use the former primary", "file", f.path, "err", err)
	}
	f.failing = err != nil
}

// replaceSmallFile replaces a file atomically and durably.
func replaceSmallFile(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path+".new", os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	_ = dir.Sync() // not every file system supports it
	return dir.Close()
}
