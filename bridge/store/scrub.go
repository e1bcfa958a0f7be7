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
	maxScrubRounds = 5
)

var (
	errLogInUse    = errors.New("another process, such as a backup, is still reading the earlier state")
	errManyChanges = errors.New("another process is changing a large part of the store")
)

// Scrub removes all deleted and overwritten values from the files of a SQLite database, while nodes continue to write.
//
// VACUUM would block them until it has copied the file. secure_delete does not suffice: releases up to 0.10.0 write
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

// cleanFile cleans pages in short transactions, until the remaining ones fit into one.
func (db *DB) cleanFile(ctx context.Context) error {
	for range maxScrubRounds {
		if err := db.truncateLog(ctx); err != nil {
			return err
		}
		var left []uint32
		err := runTx(ctx, db.read, nil, func(ctx context.Context, snapshot *sql.Tx) (err error) {
			if left, err = findUncleanPages(ctx, snapshot); err == nil && len(left) <= maxLastPages {
				left, err = db.cleanLastPages(ctx, left)
			}
			return err
		})
		if err != nil || len(left) == 0 {
			return err
		}
		for len(left) > 0 {
			start := time.Now()
			err := runTx(ctx, db.write, nil, func(ctx context.Context, tx *sql.Tx) (err error) {
				left, err = cleanPages(ctx, tx, left, batchTime)
				return err
			})
			if err != nil {
				return err
			}
			yieldWriteLock(ctx, start)
		}
	}
	return errManyChanges
}

func findUncleanPages(ctx context.Context, tx *sql.Tx) (found []uint32, err error) {
	f, err := openPages(ctx, tx)
	if err != nil {
		return nil, err
	}
	for number := uint32(1); number <= f.count; number++ {
		err := f.clean(ctx, number, func(uint32, []byte) error {
			found = append(found, number)
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("page %d: %w", number, err)
		}
	}
	return slices.Compact(found), nil
}

// cleanLastPages cleans the unclean pages of a snapshot in one transaction. A write since the snapshot may have moved
// their content, so it includes all pages in the log, which cannot be reset while the snapshot is open. If these are
// too many, it returns them instead.
func (db *DB) cleanLastPages(ctx context.Context, unclean []uint32) (left []uint32, err error) {
	err = runTx(ctx, db.write, nil, func(ctx context.Context, tx *sql.Tx) error {
		written, err := listLoggedPages(ctx, tx)
		if err != nil {
			return err
		}
		if left = slices.Compact(slices.Sorted(slices.Values(append(written, unclean...)))); len(left) <= maxLastPages {
			left, err = cleanPages(ctx, tx, left, timeout)
		}
		return err
	})
	return left, err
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

// listLoggedPages returns the page number of each frame in the write-ahead log. SQLite has no locks on that file,
// which closing it would release.
func listLoggedPages(ctx context.Context, tx *sql.Tx) (pages []uint32, err error) {
	const logHeaderSize, frameHeaderSize = 32, 24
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
	var number [4]byte
	for at := int64(logHeaderSize); ; at += frameHeaderSize + pageSize {
		if _, err := log.ReadAt(number[:], at); errors.Is(err, io.EOF) {
			return pages, nil
		} else if err != nil {
			return nil, err
		}
		pages = append(pages, binary.BigEndian.Uint32(number[:]))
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
	defer c.Close()
	ctx = context.WithoutCancel(ctx) // the connection must get its timeout back
	var busy, frames, copied int
	if _, err = c.ExecContext(ctx, `PRAGMA busy_timeout = 50; PRAGMA wal_checkpoint(PASSIVE)`); err == nil {
		// A blocked checkpoint is reported in the row, not as an error.
		err = c.QueryRowContext(ctx, `PRAGMA wal_checkpoint(TRUNCATE)`).Scan(&busy, &frames, &copied)
	}
	_, resetErr := c.ExecContext(ctx, `PRAGMA `+busyTimeout)
	return err == nil && busy == 0, errors.Join(err, resetErr)
}
