package store_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

// The triggers stand for a node's write after the first pass, and for an interruption of the second.
func TestCheckReportsAnUnfinishedRotation(t *testing.T) {
	url := storetest.URL(t)
	storeSecrets(t, open(t, url))
	exec(t, url, `CREATE TABLE written AS SELECT hash, value FROM tickets;
		CREATE TRIGGER write AFTER UPDATE ON meta WHEN new.name = 'key' BEGIN
			UPDATE tickets SET value = (SELECT value FROM written WHERE hash = tickets.hash); DELETE FROM written; END;
		CREATE TRIGGER fail BEFORE UPDATE ON tickets WHEN NOT EXISTS (SELECT 1 FROM written) BEGIN SELECT RAISE(ABORT, 'interrupted'); END`)
	_, err := openAs(t, url, newKey, key).RotateKey(t.Context(), store.Rotation{Identity: identity})
	failsWith(t, err, "interrupted")

	both, one := must(openAs(t, url, newKey, key).Check(t.Context()))(t), must(openAs(t, url, newKey).Check(t.Context()))(t)
	same(t, one.Secrets.Unreadable > 0, true)
	same(t, len(both.Problems), 1)
}

func TestInterruptedTransferCanBeRepeated(t *testing.T) {
	url := storetest.URL(t)
	db, ctx, contact := open(t, url), t.Context(), persist.Contact{Mail: "jane@example.org"}
	transfer := persist.Transfer{From: persist.Party{User: "test:old", Contact: contact}, To: persist.Party{User: "test:new", Contact: contact}}
	for _, user := range []bridge.UserID{"test:old", "test:new"} {
		must(db.Accounts().LogIn(ctx, persist.Account{User: user, Profile: bridge.Profile{Mail: contact.Mail, MailVerified: true}}))(t)
	}
	for range 3 {
		m := meeting("planning")
		m.Attendees[0] = persist.Attendee{Account: transfer.From.Account(), Contact: contact}
		ok(t, db.Meetings().Create(ctx, m))
	}
	exec(t, url, `CREATE TRIGGER fail BEFORE UPDATE ON accounts BEGIN SELECT RAISE(ABORT, 'interrupted'); END`)
	failsWith(t, db.Owners().TransferIdentity(ctx, transfer), "interrupted")
	same(t, must(db.Accounts().Get(ctx, transfer.From.Account()))(t).Mail, contact.Mail)
	exec(t, url, `DROP TRIGGER fail`)
	ok(t, db.Owners().TransferIdentity(ctx, transfer))
	same(t, rowsOf(t, url, "attendees WHERE account = '"+transfer.To.Account().String()+"'"), 3)
	same(t, must(db.Accounts().Get(ctx, transfer.From.Account()))(t).Mail, "")
}
