//go:build !linux

package doctor

import (
	"errors"
	"io/fs"
	"os"
)

// switchUser is not implemented on this system. It fails if a user is named.
func switchUser(name string, _ unit, _ string) error {
	if name != "" {
		return errors.New("--user needs Linux: run the doctor as that user instead")
	}
	return nil
}

// access checks that a file has the requested permission bits for its owner.
func access(name string, mode uint32) error {
	info, err := os.Stat(name)
	if err == nil && uint32(info.Mode().Perm()>>6)&mode != mode {
		return fs.ErrPermission
	}
	return err
}

// ownerOf reports the process's user as the owner of every file.
func ownerOf(fs.FileInfo) (uid, gid int) { return os.Geteuid(), os.Getegid() }

// FindNodeUser is not implemented on this system. It returns root, and fails if a user is named.
func FindNodeUser(name, _, _ string) (uid, gid int, err error) {
	if name != "" {
		err = errors.New("--user needs Linux: run the command as that user instead")
	}
	return 0, 0, err
}
