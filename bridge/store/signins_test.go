package store_test

import (
	"testing"
	"time"

	"dragoman/bridge"
)

func TestEraseSignInCredentials(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, ctx, later := open(t, url), t.Context(), time.Now().Add(time.Hour)
		kept := map[bridge.Secret]string{"link": `{"role":2}`, "code": "", "header": `{"Type":"image/png"}`, "part": "\x89PNG"}
		for name, value := range kept {
			ok(t, db.Tickets().Put(ctx, name, []byte(value), later))
		}
		for _, erased := range []bool{true, false} {
			ok(t, db.Tickets().Put(ctx, "credential", []byte("\xff encrypted"), later.Add(time.Minute)))
			ok(t, db.EraseSignInCredentials(ctx))
			if _, err := db.Tickets().Get(ctx, "credential"); (err != nil) != erased {
				t.Errorf("first call %t: %v", erased, err)
			}
		}
		for name := range kept {
			_, err := db.Tickets().Get(ctx, name)
			ok(t, err)
		}
	})
}
