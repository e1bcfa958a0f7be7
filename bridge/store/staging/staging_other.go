//go:build !unix

package staging

import (
	"io/fs"
	"os"
)

func openDir(name string) (*os.File, error) { return os.Open(name) }

func lock(*os.File) {}

func tryLock(*os.File) bool { return false }

func copyOwner(*os.File, fs.FileInfo) error { return nil }
