//go:build !linux

package doctor

import (
	"errors"
	"io/fs"
	"os"

	"dragoman/config"
)

// SwitchUser is not implemented on this system. It fails if a user is named.
func SwitchUser(_ *config.Loaded, name string) (string, error) {
	if name != "" {
		return "", errors.New("--user needs Linux: run the doctor as that user instead")
	}
	return "", nil
}

// access checks that a file has the requested permission bits for its owner.
func access(name string, mode uint32) error {
	info, err := os.Stat(name)
	if err == nil && uint32(info.Mode().Perm()>>6)&mode != mode {
		return fs.ErrPermission
	}
	return err
}

func isSharedWithGroup(info fs.FileInfo) bool { return info.Mode().Perm()&0o070 != 0 }

func restrictAdvice(name string, _ fs.FileInfo, chmod string) string { return chmod + name }
