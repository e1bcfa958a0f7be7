// Package staging writes a file beside its destination, and renames it when it is complete.
//
// The file has a hidden directory of its own, which also takes the files that SQLite creates beside it. The process locks
// that directory, so that another one can tell whether it was abandoned.
package staging

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// prefix starts the name of each staging directory.
const prefix = ".dragoman-unfinished-"

// File is an unfinished file.
type File struct {
	*os.File
	destination string
	dir         *os.File
}

// Create creates an empty file with mode 0600 for a destination, after RemoveAbandoned. The caller must call Discard.
func Create(destination string) (*File, error) {
	parent := filepath.Dir(destination)
	RemoveAbandoned(parent)
	dir, err := createLockedDir(parent)
	if err != nil {
		return nil, err
	}
	f := &File{destination: destination, dir: dir}
	if f.File, err = os.OpenFile(filepath.Join(dir.Name(), filepath.Base(destination)), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600); err != nil {
		return nil, errors.Join(err, f.Discard())
	}
	if info, err := os.Stat(parent); err == nil {
		_ = copyOwner(dir, info) // it only lets the parent's owner remove what root abandons
	}
	return f, nil
}

func createLockedDir(parent string) (*os.File, error) {
	for {
		name, err := os.MkdirTemp(parent, prefix)
		if err != nil {
			return nil, err
		}
		dir, err := openDir(name)
		if err == nil {
			lock(dir)
			if _, err = os.Lstat(name); err == nil {
				return dir, nil
			}
			dir.Close()
		}
		if !errors.Is(err, fs.ErrNotExist) { // otherwise another process has removed it before the lock
			return nil, err
		}
	}
}

// CopyAccess gives the file the owner and the permissions of another one.
func (f *File) CopyAccess(from fs.FileInfo) error {
	return errors.Join(copyOwner(f.File, from), f.Chmod(from.Mode().Perm()))
}

// Install closes the file, and replaces the destination with it.
func (f *File) Install() error {
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), f.destination); err != nil {
		return err
	}
	if parent, err := os.Open(filepath.Dir(f.destination)); err == nil {
		_ = parent.Sync() // some file systems cannot sync a directory
		parent.Close()
	}
	return nil
}

// Discard removes the staging directory, and the file unless it was installed.
func (f *File) Discard() error {
	f.Close()
	if err := os.RemoveAll(f.dir.Name()); err != nil {
		return errors.Join(err, f.dir.Close())
	}
	return f.dir.Close()
}

// RemoveAbandoned removes the unfinished files that killed processes have left in a directory. It skips those that this
// user may not remove.
func RemoveAbandoned(parent string) {
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		if !e.IsDir() || !strings.HasPrefix(e.Name(), prefix) {
			continue
		}
		dir, err := openDir(filepath.Join(parent, e.Name()))
		if err != nil {
			continue
		}
		if tryLock(dir) {
			_ = os.RemoveAll(dir.Name())
		}
		dir.Close()
	}
}
