package store_test

import (
	"log/slog"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
)

func TestFailoverKeepsRevocations(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, ctx := open(t, url), t.Context()
		_, other := newSingleFallback(db)
		f, node := newSingleFallback(db)
		ok(t, other.RevokeGrant(ctx, "twice"))
		ok(t, other.RevokeGrant(ctx, "restored"))
		exec(t, url, `CREATE TABLE standby AS SELECT * FROM tickets`)
		issued := time.Now()
		ok(t, other.RevokeGrant(ctx, "twice"))
		ok(t, other.RevokeGrant(ctx, "copied"))
		ok(t, other.RetireGrant(ctx, "deleted"))
		ok(t, other.RevokeGrant(ctx, "revoked again"))
		ok(t, f.Refresh(ctx))
		ok(t, node.RevokeGrant(ctx, "written"))
		ok(t, node.RevokeGrant(ctx, "restored"))
		ok(t, node.RestoreIssuer(ctx, "restored", time.Time{}))

		exec(t, url, `DELETE FROM tickets`)
		exec(t, url, `INSERT INTO tickets SELECT * FROM standby`)
		f.AssumeFailover()
		later := time.Now()
		ok(t, other.RevokeGrant(ctx, "revoked again"))
		expect := func(r *gate.Revocations) {
			t.Helper()
			for id, valid := range map[bridge.GrantID]bool{"twice": false, "copied": false, "deleted": false, "written": false, "restored": true, "other": true} {
				if err := r.CheckGrant(ctx, bridge.Grant{ID: id, Issued: issued}); (err == nil) != valid {
					t.Errorf("%s: %v", id, err)
				}
			}
			same(t, r.CheckGrant(ctx, bridge.Grant{ID: "revoked again", Issued: later}) != nil, true)
			ok(t, r.CheckGrant(ctx, bridge.Grant{ID: "deleted", Issued: time.Now()}))
		}
		expect(node)
		ok(t, f.Refresh(ctx))
		exec(t, url, `DELETE FROM tickets WHERE expires < $1`, time.Now().AddDate(0, 0, 2).UnixMicro())
		expect(gate.NewRevocations(func() gate.TicketStore { return db.Tickets() }, slog.New(slog.DiscardHandler)))
	})
}
