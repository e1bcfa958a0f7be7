package store

import (
	"context"
	"os"
	"sync"
	"time"

	"dragoman/bridge"
)

// flushInterval limits the unwritten data to about 50 MB, which a checkpoint produces in that time.
const flushInterval = 50 * time.Millisecond

// flushSteadily writes the changes of a SQLite file and its log to disk until stop is called. SQLite would flush a large
// transaction all at once, and the commits of a node on the same disk would wait for that.
//
// Call stop after closing the database, because closing any descriptor of a file releases the process's locks on it.
func flushSteadily(ctx context.Context, path string) (stop func(), err error) {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var flusher sync.WaitGroup
	flusher.Go(func() {
		for bridge.Sleep(ctx, flushInterval) {
			_ = file.Sync() // SQLite's own flush reports a failure
			if log, err := os.OpenFile(path+"-wal", os.O_WRONLY, 0); err == nil {
				_ = log.Sync()
				_ = log.Close()
			}
		}
	})
	return func() {
		cancel()
		flusher.Wait()
		_ = file.Close() // nothing was written through it
	}, nil
}
