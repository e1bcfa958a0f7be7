package store_test

import (
	"cmp"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/e2e/testkit"
)

// copyOfRoom is a node that runs a room with one participant, and reaches only the store.
type copyOfRoom struct {
	*testing.T
	rooms *bridge.Local
	user  *bridge.Session
}

func openCopy(t *testing.T, db *store.DB, cluster string, user bridge.UserID) copyOfRoom {
	l := bridge.NewLocal(bridge.LocalConfig{Checkpoints: db.CheckpointsOf(cluster)})
	ok(t, l.Create(t.Context(), bridge.Spec{ID: "room", EmptyTimeout: time.Millisecond}))
	return copyOfRoom{t, l, must(l.Join(t.Context(), bridge.JoinRequest{Room: "room", User: user}))(t)}
}

func (c copyOfRoom) do(command bridge.Command) { ok(c.T, c.user.Do(c.Context(), command)) }

func (c copyOfRoom) waitUntil(done func() bool) {
	c.Helper()
	for start := time.Now(); !done(); <-time.After(5 * time.Millisecond) {
		if time.Since(start) > testkit.Timeout {
			c.Fatal("timed out")
		}
	}
}

func TestOwnerThatMissedDecisions(t *testing.T) {
	for name, c := range map[string]struct {
		cluster string
		decide  func(copyOfRoom, *store.DB)
		joiner  bridge.UserID // default: the participant of the other copy
		want    bridge.Code
	}{
		"ban in a copy that ends empty": {want: bridge.Banned, decide: func(c copyOfRoom, _ *store.DB) {
			c.do(bridge.Kick{Target: c.user.At.Self.ID, Ban: true})
			c.waitUntil(func() bool { return len(c.rooms.Rooms()) == 0 })
			must(c.rooms.Join(c.Context(), bridge.JoinRequest{Room: "room", User: "eve", Create: &bridge.Spec{}}))(c.T)
		}},
		// The other copy's participant was inside the locked meeting, so a merge may let her return.
		"lapsed lock": {joiner: "ben", want: bridge.RoomLocked, decide: func(c copyOfRoom, _ *store.DB) {
			c.do(bridge.Lock{On: true})
			ok(c.T, c.user.Leave(c.Context(), bridge.ByWish))
			c.waitUntil(func() bool { return len(c.rooms.Rooms()) == 0 })
		}},
		"lock in another cluster":    {cluster: "other", decide: func(c copyOfRoom, _ *store.DB) { c.do(bridge.Lock{On: true}) }},
		"closing in another cluster": {cluster: "other", decide: func(c copyOfRoom, _ *store.DB) { c.do(bridge.CloseRoom{}) }},
		"closing of one copy":        {decide: func(c copyOfRoom, _ *store.DB) { c.do(bridge.CloseRoom{ThisCopy: true}) }},
		"stored password": {want: bridge.Unauthenticated, decide: func(c copyOfRoom, db *store.DB) {
			ok(c.T, db.Rooms().Create(c.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: "room"}}))
			must(db.Rooms().Change(c.Context(), "room", func(r *persist.StoredRoom) error {
				r.Spec.Secrets = bridge.WithRoomPassword(nil, "new")
				return nil
			}))(c.T)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			forEachDB(t, func(t *testing.T, db *store.DB) {
				ctx, stale, other := t.Context(), openCopy(t, db, "", "ann"), openCopy(t, db, c.cluster, "eve")
				defer stale.rooms.Close(ctx)
				defer other.rooms.Close(ctx)
				c.decide(other, db)
				epoch := must(db.Checkpoints().Read(ctx, "room"))(t).Epoch
				stale.do(bridge.SetConsent{Consent: bridge.ConsentNo}) // a write, which needs the merge
				stale.waitUntil(func() bool { return must(db.Checkpoints().Read(ctx, "room"))(t).Epoch > epoch })
				_, err := stale.rooms.Join(ctx, bridge.JoinRequest{Room: "room", User: cmp.Or(c.joiner, "eve")})
				same(t, bridge.CodeOf(err), c.want)
			})
		})
	}
}
