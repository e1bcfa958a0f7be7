package usage

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
)

const (
	// WriteInterval is the time between two writes, and so the time whose counts a crash loses.
	WriteInterval = 30 * time.Second
	// coverageInterval is the time between two updates of the coverage. It is well below MaxGap.
	coverageInterval = 10 * time.Minute
	// detailDays is how long unwritten rows keep their clients while the store is unavailable.
	detailDays = 7
)

// Run calls Flush periodically until ctx ends.
func (c *Counter) Run(ctx context.Context, log *slog.Logger) {
	failing := false
	for more := true; more; more = bridge.Sleep(ctx, WriteInterval) {
		err := c.Flush(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			log.Warn("could not write the counts of clients; retrying", "err", err)
		}
		failing = err != nil
	}
}

// Flush writes all counts up to now. After an error, the unwritten ones remain in the counter.
func (c *Counter) Flush(ctx context.Context) error {
	select {
	case c.writing <- struct{}{}:
		defer func() { <-c.writing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.cfg.HasOlderPeer() {
		c.incomplete = time.Now()
	}
	for _, key := range c.listTables() {
		rows := c.takeRows(key)
		if len(rows) == 0 {
			continue
		}
		if err := c.cfg.Store.Add(ctx, rows); err != nil {
			c.returnRows(rows)
			return err
		}
	}
	return c.extendCoverage(ctx)
}

// extendCoverage records that this node has counted until now, if that is due.
func (c *Counter) extendCoverage(ctx context.Context) error {
	now := time.Now()
	if now.Sub(c.covered) < coverageInterval && !c.incomplete.After(c.covered) {
		return nil
	}
	err := c.cfg.Store.UpdateCoverage(ctx, c.cfg.Dialects, func(old Coverage) Coverage {
		next := old.Extend(c.started, now)
		if c.incomplete.After(next.Since) {
			next.Since = c.incomplete
		}
		return next
	})
	if err == nil {
		c.covered = now
	}
	return err
}

// listTables returns the keys of the tables. It first reduces the old ones, which only a long outage leaves.
func (c *Counter) listTables() []tableKey {
	c.mu.Lock()
	defer c.mu.Unlock()
	today := DayOf(time.Now())
	for key, t := range c.tables {
		switch age := today - key.day; {
		case age >= RetentionDays:
			delete(c.tables, key)
		case age > detailDays && len(t.rows) > 1:
			rows := slices.Collect(maps.Values(t.rows))
			t.rows = map[Key]*Row{}
			for _, r := range rows {
				t.overflow(*r)
			}
		}
	}
	return slices.Collect(maps.Keys(c.tables))
}

// takeRows returns the rows with unwritten counts. Today's rows remain with their ranks.
func (c *Counter) takeRows(key tableKey) (rows []Row) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.tables[key].rows {
		if r.Counts != (Counts{}) {
			rows = append(rows, *r)
			r.Counts = Counts{}
		}
	}
	if key.day < DayOf(time.Now()) {
		delete(c.tables, key)
	}
	return rows
}

func (c *Counter) returnRows(rows []Row) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range rows {
		c.findTable(r).merge(r)
	}
}
