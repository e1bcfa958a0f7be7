package store_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

func newSingleFallback(db *store.DB) (*store.Fallback, *gate.Revocations) {
	f := store.NewFallback(db, store.FallbackConfig{
		Rooms:   func() []bridge.RoomID { return nil },
		Down:    func() bool { return false },
		Peers:   func() []store.Peer { return nil },
		Stopped: func(context.Context, store.Peer) bool { return false },
	})
	return f, gate.NewRevocations(func() gate.TicketStore { return f.Revocations() }, slog.New(slog.DiscardHandler))
}

// The copy for an outage has the revocations and exemptions, also those without a kind, and no other ticket with a kind.
func TestOutageCopyByKind(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, ctx, issued := open(t, url), t.Context(), time.Now().Add(-time.Minute)
		_, writer := newSingleFallback(db)
		ok(t, writer.RevokeGrant(ctx, "without a kind"))
		exec(t, url, `UPDATE tickets SET kind = ''`)
		ok(t, writer.RevokeGrant(ctx, "with a kind"))
		_, err := writer.Revoke(ctx, "ann", time.Hour)
		ok(t, err)
		issuer := bridge.AccountIssuer("ann")
		ok(t, gate.Exemption{Until: time.Now().UnixMicro()}.Save(ctx, db.Tickets(), issuer, "transferred"))
		ok(t, db.Tickets().Put(ctx, persist.TicketSession, "small", []byte("x"), time.Now().Add(time.Hour)))

		f, reader := newSingleFallback(db)
		ok(t, f.Refresh(ctx))
		ok(t, db.Close())
		for _, c := range []struct {
			grant bridge.Grant
			valid bool
		}{
			{bridge.Grant{ID: "without a kind"}, false},
			{bridge.Grant{ID: "with a kind"}, false},
			{bridge.Grant{ID: "other"}, true},
			{bridge.Grant{ID: "link", Issuer: issuer, Room: "own"}, false},
			{bridge.Grant{ID: "link", Issuer: issuer, Room: "transferred"}, true},
		} {
			c.grant.Issued = issued
			if err := reader.CheckGrant(ctx, c.grant); (err == nil) != c.valid {
				t.Errorf("%+v: %v", c.grant, err)
			}
		}
		_, err = f.Revocations().Get(ctx, "small")
		fails(t, bridge.NotFound, err)
	})
}

func TestTicketNeedsKind(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		fails(t, bridge.Internal, db.Tickets().Put(t.Context(), "", "ticket", nil, time.Now().Add(time.Hour)))
	})
}
