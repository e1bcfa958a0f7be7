package store

import (
	"context"
	"io"
	"os"
	"sync"
	"time"

	"dragoman/bridge"
)

// Writing or freeing a gigabyte at once fills the disk's queue, and the commits of a node on that disk wait for seconds.
// The functions of this file divide such work.

// flushInterval is far below the 30 s after which Linux writes all changes of a file together.
const flushInterval = time.Second

// flushSteadily writes a file's changes to disk until stop is called, which writes the rest.
func flushSteadily(ctx context.Context, f *os.File) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var flusher sync.WaitGroup
	flusher.Go(func() {
		for bridge.Sleep(ctx, flushInterval) {
			flushInParts(f)
		}
	})
	return func() {
		cancel()
		flusher.Wait()
		flushInParts(f)
	}
}

// EmptyFile frees the space of a closed database that is about to be removed. The removal reports any failure.
func EmptyFile(path string) {
	const partSize = 32 << 20
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	for size -= partSize; err == nil && size > 0; size -= partSize {
		if err = f.Truncate(size); err == nil {
			err = f.Sync()
		}
	}
}
