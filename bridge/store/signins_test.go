package store_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

func TestEraseSignInCredentials(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, ctx, later := open(t, url), t.Context(), time.Now().Add(time.Hour)
		kept := map[bridge.Secret]string{"link": `{"role":2}`, "code": "", "header": `{"Type":"image/png"}`, "part": "\x89PNG"}
		for name, value := range kept {
			ok(t, db.Tickets().Put(ctx, persist.TicketSession, name, []byte(value), later))
		}
		for _, erased := range []bool{true, false} {
			ok(t, db.Tickets().Put(ctx, persist.TicketSession, "credential", []byte("\xff encrypted"), later.Add(time.Minute)))
			exec(t, url, `UPDATE tickets SET kind = ''`)
			ok(t, db.Tickets().Put(ctx, persist.TicketSignIn, "new", []byte("\xff encrypted"), later.Add(time.Minute)))
			ok(t, db.EraseSignInCredentials(ctx))
			if _, err := db.Tickets().Get(ctx, "credential"); (err != nil) != erased {
				t.Errorf("first call %t: %v", erased, err)
			}
		}
		kept["new"] = ""
		for name := range kept {
			_, err := db.Tickets().Get(ctx, name)
			ok(t, err)
		}
	})
}
