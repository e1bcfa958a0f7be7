package store_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

func readFiles(t *testing.T, url string) []byte {
	path := strings.TrimPrefix(url, "sqlite:")
	return append(must(os.ReadFile(path))(t), must(os.ReadFile(path+"-wal"))(t)...)
}

// churner writes rows of all sizes through its own connection. Each row repeats a mark with its number.
type churner struct {
	*sql.DB
	random *rand.Rand
	next   int
}

func newChurner(t *testing.T, url string, seed uint64, pragmas string) *churner {
	c := &churner{DB: must(sql.Open("sqlite", strings.TrimPrefix(url, "sqlite:")+"?_pragma=busy_timeout(10000)&"+pragmas))(t), random: rand.New(rand.NewPCG(seed, 0))}
	t.Cleanup(func() { c.Close() })
	must(c.Exec(`CREATE TABLE churn (name TEXT PRIMARY KEY, body TEXT, number BIGINT UNIQUE)`))(t)
	return c
}

func (c *churner) insert(rows int) error {
	tx, err := c.Begin()
	for ; rows > 0 && err == nil; rows-- {
		c.next++
		mark := fmt.Sprintf("<mark %d>", c.next)
		repeat := func() string { return strings.Repeat(mark, 1+c.random.IntN(1<<c.random.IntN(11))) }
		_, err = tx.Exec(`INSERT INTO churn (rowid, name, body, number) VALUES ($1, $2, $3, $4)`, c.random.Int64()-1<<62, fmt.Sprint(c.random.Int())+repeat(), repeat(), c.next)
	}
	if err != nil {
		return err
	}
	return tx.Commit()
}

// countDeletedMarks counts the marks up to last whose rows are gone. Those are the rows whose number is not a multiple of 3.
func countDeletedMarks(files []byte, last int) (n int) {
	for _, mark := range regexp.MustCompile(`<mark \d+>`).FindAll(files, -1) {
		var number int
		if fmt.Sscanf(string(mark), "<mark %d>", &number); number <= last && number%3 != 0 {
			n++
		}
	}
	return n
}

func (c *churner) sum(t *testing.T, last int) [32]byte {
	var all []byte
	ok(t, c.QueryRow(`SELECT group_concat(name || body ORDER BY number) FROM churn WHERE number <= $1`, last).Scan(&all))
	return sha256.Sum256(all)
}

// Releases up to 0.10.0 write without secure_delete.
func TestScrubRemovesOnlyDeletedValues(t *testing.T) {
	for seed, pragmas := range []string{"_pragma=secure_delete(0)", "_pragma=secure_delete(1)"} {
		url := storetest.URL(t)
		db, c := open(t, url), newChurner(t, url, uint64(seed), pragmas)
		const rows = 900
		for range 3 {
			ok(t, c.insert(rows/3))
			must(c.Exec(`DELETE FROM churn WHERE number % 3 = 1`))(t)
		}
		must(c.Exec(`DELETE FROM churn WHERE number % 3 = 2`))(t)
		before := c.sum(t, rows)

		ctx, stop := context.WithCancel(t.Context())
		written := make(chan error)
		go func() {
			var err error
			for err == nil && bridge.Sleep(ctx, time.Millisecond) {
				err = c.insert(1)
			}
			written <- err
		}()
		err := db.Scrub(t.Context())
		stop()
		ok(t, <-written)
		ok(t, err)
		same(t, c.sum(t, rows), before)
		same(t, len(must(db.Check(t.Context()))(t).Problems), 0)
		same(t, countDeletedMarks(readFiles(t, url), rows), 0)
	}
}

func TestScrubCleansManyFreePagesInBatches(t *testing.T) {
	url := storetest.URL(t)
	db, c := open(t, url), newChurner(t, url, 0, "")
	must(c.Exec(`INSERT INTO churn VALUES ('a', $1, 1); DELETE FROM churn`, strings.Repeat("<deleted value>", 1200000)))(t)
	ok(t, db.Scrub(t.Context()))
	same(t, len(must(db.Check(t.Context()))(t).Problems), 0)
	same(t, bytes.Contains(readFiles(t, url), []byte("<deleted value>")), false)
}

func TestScrubRewritesAFileWithPointerMaps(t *testing.T) {
	url := storetest.URL(t)
	db, c := open(t, url), newChurner(t, url, 0, "")
	must(c.Exec(`PRAGMA auto_vacuum = INCREMENTAL; VACUUM; INSERT INTO churn VALUES ('a', '<mark 1>', 1); DELETE FROM churn`))(t)
	ok(t, db.Scrub(t.Context()))
	same(t, countDeletedMarks(readFiles(t, url), 1), 0)
}

func TestScrubFailsBesideALongReader(t *testing.T) {
	url := storetest.URL(t)
	synctest.Test(t, func(t *testing.T) {
		db, c := open(t, url), newChurner(t, url, 0, "")
		ok(t, c.insert(1))
		backup := must(c.Begin())(t)
		must(backup.Exec(`SELECT COUNT(*) FROM churn`))(t)
		must(c.Exec(`DELETE FROM churn`))(t)
		must(db.RotateKey(t.Context(), store.Rotation{Identity: identity}))(t)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()
		failsWith(t, db.FinishRotation(ctx), "the old values are still in the SQLite file; run the command again: another process")
		same(t, must(db.IsRotationUnfinished(t.Context()))(t), true)

		time.AfterFunc(time.Second/2, func() { backup.Rollback() })
		ok(t, db.FinishRotation(t.Context()))
		same(t, must(db.IsRotationUnfinished(t.Context()))(t), false)
		same(t, countDeletedMarks(readFiles(t, url), 1), 0)
	})
}

func TestFailedErasureCanBeRepeated(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, ctx, who := open(t, url), t.Context(), store.Person{Mails: []string{"janette@example.org"}}
		must(db.Accounts().LogIn(ctx, persist.Account{User: "test:janette", Profile: bridge.Profile{Mail: who.Mails[0], MailVerified: true}}))(t)
		ok(t, db.History().Append(ctx, "hall", bridge.Said{ID: bridge.NewMessageID(), User: "test:janette"}, 10))
		exec(t, url, `ALTER TABLE call_records RENAME TO moved`)
		_, _, err := db.Erase(ctx, who)
		failsWith(t, err, "table call_records")
		exec(t, url, `ALTER TABLE moved RENAME TO call_records`)
		covered, counts, err := db.Erase(ctx, who)
		same(t, must(covered, err)(t).Users, []bridge.UserID{"test:janette"})
		same(t, counts, store.Counts{{Table: "accounts", Records: 1}})
	})
}

func TestInterruptedRotationRequiresThePreviousKey(t *testing.T) {
	url := storetest.URL(t)
	storeSecrets(t, open(t, url))
	node, command := openAs(t, url, newKey, key), openAs(t, url, newKey, key)
	exec(t, url, `CREATE TRIGGER fail BEFORE UPDATE ON tickets BEGIN SELECT RAISE(ABORT, 'interrupted'); END`)
	_, err := command.RotateKey(t.Context(), store.Rotation{Identity: identity})
	failsWith(t, err, "interrupted")
	same(t, must(node.Check(t.Context()))(t).Secrets.Unreadable, int64(0))
	_, err = store.Open(t.Context(), store.Config{URL: url, Key: newKey})
	failsWith(t, err, "the key differs")

	exec(t, url, `DROP TRIGGER fail`)
	must(command.RotateKey(t.Context(), store.Rotation{Identity: identity}))(t)
	ok(t, command.FinishRotation(t.Context()))
	expectSecrets(t, openAs(t, url, newKey))
}
