package recorder

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

const (
	capturesDir = recording.ReservedDir    // has one directory per recording
	volumeFile  = capturesDir + "/.volume" // has the directory's random id
	// The umask decides whether the group may read recordings.
	dirMode, fileMode = 0o750, 0o640
)

// directory is recorder.dir. No path, and no symbolic link, leads out of root.
type directory struct {
	root   *os.Root
	name   string // absolute
	volume string // see recording.Entry
}

func openDirectory(name string) (d *directory, err error) {
	d = &directory{}
	if d.name, err = filepath.Abs(name); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Join(d.name, capturesDir), dirMode); err != nil {
		return nil, err
	}
	if d.root, err = os.OpenRoot(d.name); err != nil {
		return nil, err
	}
	if d.volume, err = d.readVolume(); err != nil {
		return nil, errors.Join(err, d.root.Close())
	}
	return d, nil
}

// readVolume creates the id if it is missing. Nodes that start concurrently get the same one.
func (d *directory) readVolume() (string, error) {
	id, err := d.root.ReadFile(volumeFile)
	if errors.Is(err, fs.ErrNotExist) {
		fresh := rand.Text()
		if err = d.root.WriteFile(volumeFile+fresh, []byte(fresh), fileMode); err == nil {
			err = d.linkNew(volumeFile+fresh, volumeFile)
		}
		_ = d.root.Remove(volumeFile + fresh) // it may have been renamed
		if err == nil || errors.Is(err, fs.ErrExist) {
			id, err = d.root.ReadFile(volumeFile)
		}
	}
	if err == nil && len(id) == 0 {
		err = fmt.Errorf("%s is empty: delete it", d.absolute(volumeFile))
	}
	return string(id), err
}

func (d *directory) absolute(name string) string {
	return filepath.Join(d.name, filepath.FromSlash(name))
}

func (d *directory) exists(name string) (bool, error) {
	_, err := d.root.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// linkNew gives a file a second name, or renames it on a file system without hard links. It returns fs.ErrExist
// if another file has that name.
func (d *directory) linkNew(from, to string) error {
	if err := d.root.MkdirAll(path.Dir(to), dirMode); err != nil {
		return err
	}
	if d.root.Link(from, to) == nil {
		return nil
	}
	there, err := d.root.Lstat(to)
	if errors.Is(err, fs.ErrNotExist) {
		return d.root.Rename(from, to)
	}
	if here, failed := d.root.Lstat(from); err == nil && (failed != nil || !os.SameFile(here, there)) {
		return fs.ErrExist
	}
	return err
}

// replace renames a file, and creates the directories of its new name.
func (d *directory) replace(from, to string) error {
	if err := d.root.MkdirAll(path.Dir(to), dirMode); err != nil {
		return err
	}
	return d.root.Rename(from, to)
}

// removeResult removes a file, and the directories that this leaves empty.
func (d *directory) removeResult(name string) error {
	if err := d.root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if info, err := d.root.Lstat(dir); err != nil || !info.IsDir() || d.root.Remove(dir) != nil {
			break
		}
	}
	return nil
}

// capturePath returns the path of a captured file, or of their directory if name is empty.
func capturePath(id bridge.UUID, name string) string {
	return path.Join(capturesDir, id.String(), name)
}

// filePath returns the path of e.Files[i] in the directory or the bucket.
func filePath(e recording.Entry, i int) string {
	if i == 0 && e.HasResult {
		return e.Path
	}
	return capturePath(e.ID, e.Files[i].Name)
}
