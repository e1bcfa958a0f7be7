package store_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

func TestLargeTokenParts(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, ctx, large := open(t, url), t.Context(), bytes.Repeat([]byte(`\u003c`), bridge.MaxMetadata)
		f, _ := newSingleFallback(db)
		expires := time.Now().Add(time.Minute)
		fails(t, bridge.BadRequest, f.Tickets().Put(ctx, persist.TicketSession, "part", large, expires))
		ok(t, f.Tickets().Put(ctx, persist.TicketTokenPart, "part", large, expires))
		if got, err := f.Tickets().Get(ctx, "part"); !bytes.Equal(got, large) {
			t.Errorf("%d of %d bytes were read: %v", len(got), len(large), err)
		}

		ok(t, db.Close())
		if _, err := f.Tickets().Get(ctx, "part"); err == nil || bridge.CodeOf(err) == bridge.NotFound {
			t.Errorf("the outage is not reported: %v", err)
		}
		for i := range 10 {
			_ = f.Tickets().Put(ctx, persist.TicketTokenPart, bridge.Secret(fmt.Sprint("held ", i)), large, expires) // only the first ones fit
		}
		ok(t, f.Tickets().Put(ctx, persist.TicketSession, "session", []byte("x"), expires))
		if got, err := f.Tickets().Get(ctx, "held 0"); !bytes.Equal(got, large) {
			t.Errorf("%d of %d bytes were read during the outage: %v", len(got), len(large), err)
		}
	})
}
