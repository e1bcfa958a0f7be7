//go:build smoke || long

package store_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/history"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/pgtest"
)

func TestRoundTrips(t *testing.T) {
	proxy := pgtest.NewProxy(t, newPostgresDatabase(t))
	ctx, db, later := t.Context(), open(t, proxy.URL), time.Now().Add(time.Hour)
	expect := func(what string, want int, f func()) {
		t.Helper()
		if got := proxy.CountRoundTrips(f); got != want {
			t.Errorf("%s: %d round trips, want %d", what, got, want)
		}
	}
	for _, spec := range []bridge.Spec{{ID: "temporary"}, {ID: "configured", Keep: true}, {ID: "stored", Stored: true}} {
		c := &bridge.Checkpoint{Spec: spec, Saved: time.Now(), Locked: true}
		rec := bridge.RoomRecord{Checkpoint: c, Retired: c, Keep: spec.Keep}
		expect("write a checkpoint", 4, func() { rec.Epoch = must(db.Checkpoints().Replace(ctx, spec.ID, rec, later))(t) })
		if !spec.Keep {
			rec.Rewrites = true
			expect("write it again", 3, func() { must(db.Checkpoints().Replace(ctx, spec.ID, rec, later))(t) })
		}
		expect("read a room's record", 3, func() { must(db.Checkpoints().Read(ctx, spec.ID))(t) })
		expect("load a checkpoint", 1, func() { must(db.Checkpoints().Load(ctx, spec.ID))(t) })
	}
	expect("find locked rooms", 1, func() {
		locked := must(db.FindLocked(ctx, []bridge.RoomID{"temporary", "configured", "unknown"}))(t)
		same(t, locked, map[bridge.RoomID]bool{"temporary": false, "configured": true, "unknown": false})
	})
	expect("put a ticket", 2, func() { ok(t, db.Tickets().Put(ctx, persist.TicketSession, "ticket", nil, later)) })
	expect("get a ticket", 1, func() { must(db.Tickets().Get(ctx, "ticket"))(t) })
	expect("take a ticket", 3, func() { must(db.Tickets().Take(ctx, "ticket"))(t) })
	expect("check for writes", 2, func() { ok(t, db.Usable(ctx)) })

	m := meeting("board")
	ok(t, db.Meetings().Create(ctx, m))
	expect("get a room", 1, func() { must(db.Rooms().Get(ctx, m.Room.Spec.ID))(t) })
	expect("get a meeting", 2, func() { must(db.Meetings().OfRoom(ctx, m.Room.Spec.ID, persist.AccountID{}))(t) })

	var calls []history.Record
	var rooms []store.Definition
	for i := range 300 { // more statements than are sent together
		calls = append(calls, newCall("Ann", 0))
		rooms = append(rooms, db.NewDefinition(bridge.Spec{ID: bridge.RoomID(fmt.Sprint(i))}))
	}
	expect("save 100 calls", 5, func() { saveCalls(t, db, calls[:100]...) })
	expect("record 300 rooms", 5, func() { must(db.RecordDefinitions(ctx, rooms, func(store.Definition) bool { return false }))(t) })

	f := store.NewFallback(db, store.FallbackConfig{Down: func() bool { return false }})
	here := gate.NewRevocations(func() gate.TicketStore { return f.Revocations() }, slog.New(slog.DiscardHandler))
	elsewhere := gate.NewRevocations(func() gate.TicketStore { return db.Tickets() }, slog.New(slog.DiscardHandler))
	g := bridge.Grant{ID: "token", Kind: bridge.GrantToken, Room: "hall", Issuer: "issuer", Issued: time.Now()}
	expect("check a grant", 1, func() { ok(t, here.CheckGrant(ctx, g)) })
	ok(t, elsewhere.RevokeGrant(ctx, "issuer"))
	fails(t, bridge.Forbidden, here.CheckGrant(ctx, g))
	g.Issued = time.Now().Add(time.Second)
	expect("check a later grant", 1, func() { ok(t, here.CheckGrant(ctx, g)) })
}

func TestFailedQueuedStatementUndoesItsTransaction(t *testing.T) {
	url := newPostgresDatabase(t)
	ctx, db := t.Context(), open(t, url)
	exec(t, url, `ALTER TABLE tickets ADD CHECK (expires < 0)`)
	_, err := db.Checkpoints().Replace(ctx, "room", bridge.RoomRecord{Checkpoint: &bridge.Checkpoint{}}, time.Now())
	fails(t, bridge.Internal, err)
	same(t, must(db.Checkpoints().Read(ctx, "room"))(t).Epoch, int64(0))

	fails(t, bridge.Internal, db.Atomically(ctx, func(ctx context.Context) error {
		ok(t, db.Agree(ctx, "room", "agreed"))
		same(t, must(db.Agreed(ctx, "room"))(t), "agreed") // this read must not commit
		fails(t, bridge.Internal, db.Tickets().Put(ctx, persist.TicketSession, "ticket", nil, time.Now()))
		return nil
	}))
	same(t, must(db.Agreed(ctx, "room"))(t), "")
}

func TestCheckpointDoesNotWaitForADatabaseThatHangs(t *testing.T) {
	proxy := pgtest.NewProxy(t, newPostgresDatabase(t))
	db := open(t, proxy.URL)
	proxy.SetRoundTrip(time.Hour)
	limited, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	failed := make(chan error, 1)
	go func() {
		_, err := db.Checkpoints().Replace(limited, "room", bridge.RoomRecord{}, time.Now())
		failed <- err
	}()
	probe, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	fails(t, bridge.Unavailable, db.Probe(probe))
	fails(t, bridge.Unavailable, <-failed)
	ok(t, limited.Err())

	proxy.SetRoundTrip(0)
	ok(t, db.Probe(t.Context()))
	must(db.Checkpoints().Replace(t.Context(), "room", bridge.RoomRecord{}, time.Now()))(t)
}
