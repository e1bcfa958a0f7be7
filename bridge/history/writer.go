package history

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"
)

const (
	checkInterval   = time.Second      // of the node's condition
	writeInterval   = 5 * time.Second  // of new and ended sessions, and of retries
	rewriteInterval = time.Minute      // of a running session, and so the part of it that a crash loses
	writeTimeout    = 10 * time.Second // of one batch
	batchSize       = 100              // records in one call of Store.Save
	retryBatchSize  = 10               // the same after a failure, because a slow store may never finish a full batch
)

// Run watches the node and writes records until ctx ends. A failed write is repeated.
func (c *Collector) Run(ctx context.Context, store Store, log *slog.Logger) {
	var checks sync.WaitGroup
	defer checks.Wait()
	checks.Go(func() { repeat(ctx, checkInterval, c.checkNode) })
	failing := false
	repeat(ctx, writeInterval, func() {
		size := batchSize
		if failing {
			size = retryBatchSize
		}
		err := c.writeBatches(ctx, store, size)
		if err != nil && !failing && ctx.Err() == nil {
			log.Warn("could not write the call history; retrying", "err", err, "queue_limit", maxQueued)
		}
		failing = err != nil
	})
}

func repeat(ctx context.Context, interval time.Duration, f func()) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			f()
		case <-ctx.Done():
			return
		}
	}
}

// Flush writes the records that are due. It must not be called while Run is running.
func (c *Collector) Flush(ctx context.Context, store Store) error {
	return c.writeBatches(ctx, store, batchSize)
}

func (c *Collector) writeBatches(ctx context.Context, store Store, size int) error {
	for {
		batch, running := c.nextBatch(size)
		if len(batch) == 0 {
			return nil
		}
		limited, cancel := context.WithTimeout(ctx, writeTimeout)
		err := store.Save(limited, batch)
		cancel()
		if c.completeBatch(batch, running, err); err != nil || len(batch) < size {
			return err
		}
	}
}

// nextBatch returns the records of ended sessions, followed by one for each call in running.
func (c *Collector) nextBatch(size int) (batch []Record, running []*call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.enabled() {
		c.ended = nil
		return nil, nil
	}
	batch = slices.Clone(c.ended[:min(len(c.ended), size)])
	for _, one := range c.calls {
		if len(batch) == size {
			break
		}
		if one.record.Until.Sub(one.written) >= rewriteInterval {
			batch, running = append(batch, one.snapshot()), append(running, one)
		}
	}
	return batch, running
}

// completeBatch records the result of writing a batch.
func (c *Collector) completeBatch(batch []Record, running []*call, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.stats.Failed++
		return
	}
	ended := len(batch) - len(running)
	c.ended = slices.Delete(c.ended, 0, ended)
	for i, one := range running {
		one.written = batch[ended+i].Until
	}
	c.stats.Written += uint64(len(batch))
}
