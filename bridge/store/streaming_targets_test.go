package store_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

func putStreamingTargets(t testing.TB, db persist.Store, room bridge.RoomID, all ...persist.StreamingTarget) error {
	_, err := db.StreamingTargets().Change(t.Context(), room, func([]persist.StreamingTarget) ([]persist.StreamingTarget, error) { return all, nil })
	return err
}

func newStreamingTarget(name string) persist.StreamingTarget {
	return persist.StreamingTarget{
		ID: bridge.NewUUID(), Name: name, PublicURL: "https://video.example.org/watch", Endpoint: "rtmp://ingest.example.org/live", Key: "sesame",
	}
}

func TestStreamingTargets(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		ctx, db := t.Context(), open(t, url)
		all := []persist.StreamingTarget{newStreamingTarget("b"), newStreamingTarget("a"), newStreamingTarget("c")}
		fails(t, bridge.NotFound, putStreamingTargets(t, db, "board", all...))
		for _, room := range []bridge.RoomID{"board", "other"} {
			ok(t, db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: room}}))
		}
		ok(t, putStreamingTargets(t, db, "board", all...))
		fails(t, bridge.Exists, putStreamingTargets(t, db, "other", all[0]))
		fails(t, bridge.BadRequest, putStreamingTargets(t, db, "board", append(all, all...)...))
		fails(t, bridge.BadRequest, putStreamingTargets(t, db, "board", newStreamingTarget("\x00")))
		same(t, must(db.StreamingTargets().OfRoom(ctx, "board"))(t), all)
		same(t, string(must(db.StreamingTargets().OfRoom(ctx, "board"))(t)[0].Key), "sesame")
		expectText(t, dump(t, url), false, "sesame", "ingest.example.org")

		ok(t, db.Rooms().Delete(ctx, "board"))
		ok(t, db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: "board"}}))
		same(t, len(must(db.StreamingTargets().OfRoom(ctx, "board"))(t)), 0)
	})
}
