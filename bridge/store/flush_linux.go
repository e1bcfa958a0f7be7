package store

import (
	"os"

	"golang.org/x/sys/unix"
)

// flushInParts writes a file's changes to disk, so that a following fsync has little to do.
func flushInParts(f *os.File) {
	const partSize = 4 << 20
	info, err := f.Stat()
	for at := int64(0); err == nil && at < info.Size(); at += partSize { // the fsync reports a failure
		err = unix.SyncFileRange(int(f.Fd()), at, partSize, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	}
}
