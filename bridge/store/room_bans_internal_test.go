package store

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"dragoman/bridge"
)

// Releases up to 0.11.0 store a second copy of the bans of a user's room. It must not outlast the room's next write.
func TestWriteDeletesTheCopyOfBans(t *testing.T) {
	ctx, later := t.Context(), time.Now().Add(time.Hour)
	db, err := Open(ctx, Config{URL: "sqlite:" + t.TempDir() + "/db", Key: "a key that protects only this test"})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	copied := bridge.Checkpoint{Spec: bridge.Spec{ID: "r", Stored: true}, Saved: time.Now(), Banned: []bridge.Ban{{User: "eve"}}}
	err = db.writeTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) error {
		return checkpoints{DB: db}.put(ctx, tx, db.bansHash("r"), copied, later)
	})
	if err != nil {
		t.Fatal(err)
	}
	var epoch int64
	for _, step := range []struct {
		name   string
		rec    bridge.RoomRecord
		copies int
	}{
		{"a configured room of that name", bridge.RoomRecord{Keep: true}, 1},
		{"the user's room", bridge.RoomRecord{Checkpoint: &copied}, 0},
	} {
		step.rec.Epoch = epoch
		if epoch, err = db.Checkpoints().Replace(ctx, "r", step.rec, later); err != nil {
			t.Fatal(err)
		}
		var n int
		if err := db.read.QueryRowContext(ctx, `SELECT COUNT(*) FROM tickets WHERE hash = $1`, db.bansHash("r")).Scan(&n); err != nil || n != step.copies {
			t.Errorf("after a write of %s: %d copies, want %d (%v)", step.name, n, step.copies, err)
		}
	}
}
