package capture

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
)

// writeFile is the part of *os.File that a capture uses.
type writeFile interface {
	io.WriteCloser
	Sync() error
}

type createFunc func(path string) (writeFile, error)

func createFile(path string) (writeFile, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}

// disk is a capture's directory. It stores the first error of any file, so that writers need not check.
type disk struct {
	dir    string
	create createFunc
	counts *counters
	err    error
}

func (d *disk) fail(name string, err error) {
	if err == nil || d.err != nil {
		return
	}
	if pathErr, ok := errors.AsType[*os.PathError](err); ok {
		err = pathErr.Err // clients may see the reason, so it has no path
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		err = fmt.Errorf("the disk is full: %w", err)
	}
	d.err = fmt.Errorf("cannot write %s: %w", name, err)
}

// output is an append-only file. After its first error it writes nothing, so that only its end can be incomplete.
type output struct {
	disk   *disk
	name   string
	file   writeFile // nil if it could not be created
	failed bool
}

func (d *disk) open(name string) *output {
	f, err := d.create(filepath.Join(d.dir, name))
	if err != nil {
		d.fail(name, err)
		return &output{disk: d, name: name, failed: true}
	}
	return &output{disk: d, name: name, file: f}
}

func (o *output) write(b []byte) {
	if o.failed || len(b) == 0 {
		return
	}
	n, err := o.file.Write(b)
	o.disk.counts.bytes.Add(int64(n))
	o.fail(err)
}

func (o *output) fail(err error) {
	o.failed = o.failed || err != nil
	o.disk.fail(o.name, err)
}

// close closes the file and completes its container.
func (o *output) close() {
	if o.file == nil {
		return
	}
	o.fail(o.file.Sync())
	o.fail(o.file.Close())
	_, err := finishFile(filepath.Join(o.disk.dir, o.name))
	o.fail(err)
}
