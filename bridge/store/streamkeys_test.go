package store_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

func TestStreamKeys(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, keys := t.Context(), db.StreamKeys()
		create := func(secret bridge.Secret, k persist.StreamKey) persist.StreamKey {
			k.ID, k.Hash, k.Room = bridge.NewUUID(), persist.HashStreamKey(secret), "demo"
			ok(t, keys.Create(ctx, k))
			return k
		}
		own := create("own", persist.StreamKey{Name: "Stage", Source: bridge.Screen, Consent: true, Created: time.Unix(1, 0).UTC()})
		ingress := create("ingress", persist.StreamKey{Dialect: "livekit"})
		create("expired", persist.StreamKey{Expires: time.Now().Add(-time.Second)})
		same(t, must(keys.Find(ctx, "own"))(t), own)
		_, err := keys.Find(ctx, "expired")
		fails(t, bridge.NotFound, err)
		for room, want := range map[bridge.RoomID]int{"": 1, "demo": 1, "other": 0} {
			page, all, err := keys.List(ctx, "", room, 0)
			ok(t, err)
			same(t, []int{len(page), all}, []int{want, want})
		}
		must(keys.Change(ctx, ingress.ID, func(k *persist.StreamKey) error {
			k.Meta = []byte{0, 1}
			return nil
		}))(t)

		ok(t, db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: "demo"}}))
		ok(t, db.Rooms().Delete(ctx, "demo"))
		fails(t, bridge.NotFound, keys.Delete(ctx, own.ID))
		same(t, must(keys.Get(ctx, ingress.ID))(t).Meta, []byte{0, 1})
		ok(t, keys.Delete(ctx, ingress.ID))
	})
}
