//go:build !linux

package store

import "os"

// flushInParts does nothing, because only Linux can flush a part of a file.
func flushInParts(*os.File) {}
