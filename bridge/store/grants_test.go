package store_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

func TestGrants(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, grants := t.Context(), db.Grants()
		add := func(id bridge.GrantID, realm bridge.Realm, life time.Duration) bridge.Grant {
			ok(t, db.Tickets().Put(ctx, persist.TicketLink, bridge.Secret(id), nil, time.Now().Add(life)))
			return must(grants.Add(ctx, bridge.Grant{ID: id, Room: "r", Kind: bridge.GrantLink, Role: bridge.Speaker, Realm: realm}, bridge.Secret(id)))(t)
		}
		const day, century = 24 * time.Hour, 36500 * 24 * time.Hour
		same(t, add("bound", "", century).Expires.IsZero(), true)
		bound, expired := add("bound", "first", century), add("expired", "", -day)
		same(t, add("bound", "second", century).Realm, bridge.Realm("first"))
		add("long expired", "", -8*day)
		add("taken", "", day)
		must(db.Tickets().Take(ctx, "taken"))(t)
		add("ann's", bridge.UserRealm("file:ann"), day)
		ok(t, db.StreamKeys().Create(ctx, persist.StreamKey{ID: bridge.NewUUID(), Hash: "h", Room: "r", Realm: bridge.UserRealm("file:ann")}))

		ann := store.Person{Users: []bridge.UserID{"file:ann"}}
		data := must(db.Export(ctx, ann))(t)
		same(t, len(data["grants"].([]bridge.Grant))+len(data["stream_keys"].([]bridge.Grant)), 2)
		_, erased, err := db.Erase(ctx, ann)
		same(t, must(erased, err)(t).Total(), int64(2))
		_, err = db.Tickets().Get(ctx, "ann's")
		fails(t, bridge.NotFound, err)

		ok(t, db.ExpireGrants(ctx))
		same(t, must(grants.List(ctx, "r"))(t), []bridge.Grant{bound, expired})
		_, err = grants.Get(ctx, "other", "bound")
		fails(t, bridge.NotFound, err)
	})
}
