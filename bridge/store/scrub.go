package store

import (
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"dragoman/bridge"
)

const (
	// logWait is how long Scrub waits for the readers of the write-ahead log, such as a backup.
	logWait = 30 * time.Second
	// maxLastPages is the number of pages that the last transaction of Scrub cleans at most.
	maxLastPages   = 4000
	maxScrubRounds = 10
)

var (
	errLogInUse    = errors.New("another process, such as a backup, is still reading the earlier state")
	errManyChanges = errors.New("another process is changing a large part of the store")
)

// Scrub removes all deleted and overwritten values from the files of a SQLite database, while nodes continue to write.
//
// VACUUM would block them until it has copied the file. secure_delete does not suffice: the file may have been written
// without it, and SQLite leaves copies of live rows behind when it rebalances a page. So Scrub reads all pages, and sets
// their unused bytes to zero.
func (db *DB) Scrub(ctx context.Context) error {
	if !db.isSQLite() {
		return nil
	}
	err := db.cleanFile(ctx)
	if errors.Is(err, errPageLayout) { // the store does not create such a file
		_, err = db.write.ExecContext(ctx, `VACUUM`)
	}
	if err == nil {
		err = db.truncateLog(ctx)
	}
	if err != nil {
		return fmt.Errorf("the change is stored, but the old values are still in the SQLite file; run the command again: %w", err)
	}
	return nil
}

// cleanFile searches a snapshot for unclean pages, and cleans them. The log grows while the snapshot is open, so many
// pages are cleaned without it, and the search is repeated.
func (db *DB) cleanFile(ctx context.Context) error {
	for isFirst := true; ; isFirst = false {
		if err := db.truncateLog(ctx); err != nil {
			return err
		}
		var many []uint32
		err := runTx(ctx, db.read, nil, func(ctx context.Context, snapshot *sql.Tx) error {
			unclean, free, err := findUncleanPages(ctx, snapshot)
			if err != nil || isFirst && len(unclean) > maxLastPages {
				many = unclean
				return err
			}
			return db.cleanWithChangedPages(ctx, unclean, &pageChanges{free: free})
		})
		if err != nil || len(many) == 0 {
			return err
		}
		if err := db.cleanInBatches(ctx, many); err != nil {
			return err
		}
	}
}

func (db *DB) cleanInBatches(ctx context.Context, pages []uint32) error {
	for len(pages) > 0 {
		start := time.Now()
		err := runTx(ctx, db.write, nil, func(ctx context.Context, tx *sql.Tx) (err error) {
			pages, err = cleanPages(ctx, tx, pages, batchTime)
			return err
		})
		if err != nil {
			return err
		}
		yieldWriteLock(ctx, start)
	}
	return nil
}

// findUncleanPages also returns the freelist.
func findUncleanPages(ctx context.Context, tx *sql.Tx) (found []uint32, free map[uint32]int, err error) {
	f, err := openPages(ctx, tx)
	if err != nil {
		return nil, nil, err
	}
	for number := uint32(1); number <= f.count; number++ {
		err := f.clean(ctx, number, func(uint32, []byte) error {
			found = append(found, number)
			return nil
		})
		if err != nil {
			return nil, nil, fmt.Errorf("page %d: %w", number, err)
		}
	}
	return slices.Compact(found), f.free, nil
}

// pageChanges finds the pages that other processes have written or freed.
type pageChanges struct {
	frames []frameHeader
	free   map[uint32]int
}

// take returns the pages that have changed since the previous call.
func (c *pageChanges) take(ctx context.Context, tx *sql.Tx) (pages []uint32, err error) {
	frames, err := readFrameHeaders(ctx, tx)
	if err != nil {
		return nil, err
	}
	for i, frame := range frames {
		if i >= len(c.frames) || frame != c.frames[i] { // the frames of a rolled back transaction are overwritten
			pages = append(pages, binary.BigEndian.Uint32(frame[:]))
		}
	}
	f, err := openPages(ctx, tx)
	if err != nil {
		return nil, err
	}
	for number := range f.free { // without secure_delete, freeing a page does not log it
		if _, wasFree := c.free[number]; !wasFree {
			pages = append(pages, number)
		}
	}
	c.frames, c.free = frames, f.free
	return pages, nil
}

// cleanWithChangedPages cleans the unclean pages of an open snapshot, which prevents a reset of the log. A later write may
// move their content, so it also cleans the pages that change, until the rest fits into one transaction.
func (db *DB) cleanWithChangedPages(ctx context.Context, pages []uint32, changes *pageChanges) error {
	for range maxScrubRounds {
		err := runTx(ctx, db.write, nil, func(ctx context.Context, tx *sql.Tx) error {
			changed, err := changes.take(ctx, tx)
			if err != nil {
				return err
			}
			pages = append(pages, changed...)
			slices.Sort(pages)
			if pages = slices.Compact(pages); len(pages) <= maxLastPages {
				pages, err = cleanPages(ctx, tx, pages, 10*batchTime)
			}
			return err
		})
		if err != nil || len(pages) == 0 {
			return err
		}
		if err := db.cleanInBatches(ctx, pages); err != nil {
			return err
		}
		pages = nil
	}
	return errManyChanges
}

// cleanPages cleans pages for about the given time, and returns the remaining ones.
func cleanPages(ctx context.Context, tx *sql.Tx, pages []uint32, limit time.Duration) (left []uint32, err error) {
	f, err := openPages(ctx, tx)
	if err != nil {
		return nil, err
	}
	write := func(number uint32, page []byte) error {
		_, err := tx.ExecContext(ctx, `UPDATE sqlite_dbpage SET data = $1 WHERE pgno = $2`, page, number)
		return err
	}
	for start := time.Now(); len(pages) > 0 && time.Since(start) < limit; pages = pages[1:] {
		if pages[0] == 0 || pages[0] > f.count { // from a transaction that was rolled back
			continue
		}
		if err := f.clean(ctx, pages[0], write); err != nil {
			return nil, fmt.Errorf("page %d: %w", pages[0], err)
		}
	}
	return pages, nil
}

// A frameHeader precedes each page in the write-ahead log. It starts with the page's number, and ends with a checksum.
type frameHeader [24]byte

// readFrameHeaders reads the write-ahead log directly. SQLite has no locks on that file, which closing it would release.
func readFrameHeaders(ctx context.Context, tx *sql.Tx) (frames []frameHeader, err error) {
	const logHeaderSize = 32
	var path string
	var pageSize int64
	if err := tx.QueryRowContext(ctx, `SELECT file, page_size FROM pragma_database_list, pragma_page_size WHERE name = 'main'`).Scan(&path, &pageSize); err != nil {
		return nil, err
	}
	log, err := os.Open(path + "-wal")
	if err != nil {
		return nil, err
	}
	defer log.Close()
	var frame frameHeader
	for at := int64(logHeaderSize); ; at += int64(len(frame)) + pageSize {
		if _, err := log.ReadAt(frame[:], at); errors.Is(err, io.EOF) {
			return frames, nil
		} else if err != nil {
			return nil, err
		}
		frames = append(frames, frame)
	}
}

// truncateLog moves the write-ahead log into the file, and empties it.
func (db *DB) truncateLog(ctx context.Context) error {
	for deadline := time.Now().Add(logWait); ; {
		done, err := db.tryTruncateLog(ctx)
		if done || err != nil {
			return err
		}
		if time.Now().After(deadline) || !bridge.Sleep(ctx, 2*maxYield) {
			return errLogInUse
		}
	}
}

// tryTruncateLog waits only briefly for readers, because it holds the write lock meanwhile. The passive checkpoint
// copies most pages without that lock.
func (db *DB) tryTruncateLog(ctx context.Context) (done bool, err error) {
	c, err := db.write.Conn(ctx)
	if err != nil {
		return false, err
	}
	defer c.Close()                  //nolint:errcheck // it only returns the connection to the pool
	ctx = context.WithoutCancel(ctx) // the connection must get its timeout back
	var busy, frames, copied int
	if _, err = c.ExecContext(ctx, `PRAGMA busy_timeout = 50; PRAGMA wal_checkpoint(PASSIVE)`); err == nil {
		// A blocked checkpoint is reported in the row, not as an error.
		err = c.QueryRowContext(ctx, `PRAGMA wal_checkpoint(TRUNCATE)`).Scan(&busy, &frames, &copied)
	}
	_, resetErr := c.ExecContext(ctx, `PRAGMA `+busyTimeout)
	return err == nil && busy == 0, errors.Join(err, resetErr)
}
