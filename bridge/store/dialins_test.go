package store_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

func TestDialIns(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		ctx, db := t.Context(), open(t, url)
		numbers := db.DialIns()
		ok(t, db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: "stored"}}))
		first, created, err := numbers.Put(ctx, "stored", nil)
		ok(t, err)
		again, createdAgain, err := numbers.Put(ctx, "stored", nil)
		if ok(t, err); !created || createdAgain || again != first || must(numbers.ByID(ctx, first.ID))(t) != first {
			t.Errorf("first %v %v, then %v %v", first, created, again, createdAgain)
		}
		for id, want := range map[string]bridge.Code{first.ID: bridge.Exists, "123": bridge.BadRequest, "123456789x": bridge.BadRequest} {
			_, _, err = numbers.Put(ctx, "named", func(d *persist.DialIn, _ bool) error { d.ID = id; return nil })
			fails(t, want, err)
		}
		_, _, err = numbers.Put(ctx, "named", nil)
		ok(t, err)
		bound, _, err := numbers.Put(ctx, "named", func(d *persist.DialIn, _ bool) error {
			d.Issue(bridge.TokenRealm, persist.AccountOf("ann"))
			return nil
		})
		ok(t, err)
		same(t, must(numbers.OfRoom(ctx, "named"))(t), bound)
		exec(t, url, `UPDATE dial_ins SET issued = NULL`) // as an older version inserts it
		same(t, must(numbers.OfRoom(ctx, "stored"))(t), first)
		ok(t, numbers.ChangeRoute(ctx, "ST_1", func([]persist.CallRoute) (*persist.CallRoute, error) {
			return &persist.CallRoute{Trunk: &persist.Trunk{Username: "u"}, Secret: "sesame"}, nil
		}))
		if all := must(numbers.Routes(ctx))(t); len(all) != 1 || all[0].ID != "ST_1" || all[0].Secret != "sesame" {
			t.Errorf("the routes are %+v", all)
		}
		if text := dump(t, url); strings.Contains(text, string(first.PIN)) || strings.Contains(text, "sesame") {
			t.Error("a secret is stored as plain text")
		}
		ok(t, db.Rooms().Delete(ctx, "stored"))
		_, err = numbers.OfRoom(ctx, "stored")
		fails(t, bridge.NotFound, err)
		ok(t, numbers.Delete(ctx, "named"))
		fails(t, bridge.NotFound, numbers.Delete(ctx, "named"))
	})
}
