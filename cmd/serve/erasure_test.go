package serve

import (
	"database/sql"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// Only the account links an address to its user, so the revocation must precede the account's deletion.
func TestRepeatedErasureRevokesTheLogins(t *testing.T) {
	cfg, ctx := free(), t.Context()
	cfg.DataDir = t.TempDir()
	noError(t, start(t, cfg).Close())
	m, who := maintain(t, cfg), store.Person{Mails: []string{"jane@example.org"}}
	login := gate.Login{User: "oidc:test/jane", Issued: time.Now().Add(-time.Minute)}
	_, err := m.Accounts().LogIn(ctx, persist.Account{User: login.User, Profile: bridge.Profile{Mail: who.Mails[0], MailVerified: true}})
	noError(t, err)
	db, err := sql.Open("sqlite", filepath.Join(cfg.DataDir, "dragoman.db"))
	noError(t, err)
	defer db.Close()

	_, err = db.Exec(`CREATE TRIGGER fail BEFORE INSERT ON tickets BEGIN SELECT RAISE(ABORT, 'interrupted'); END`)
	noError(t, err)
	if _, err := m.ErasePerson(ctx, who); err == nil {
		t.Fatal("the erasure was not interrupted")
	}
	_, err = db.Exec(`DROP TRIGGER fail`)
	noError(t, err)
	_, err = m.ErasePerson(ctx, who)
	noError(t, err)
	if _, err := m.newScheduleEnv().Revocations.Verify(ctx, login); err == nil {
		t.Error("the erased user's login is valid")
	}
}

func TestErasureCoversSpreedParticipant(t *testing.T) {
	cfg := free()
	cfg.DataDir = t.TempDir()
	noError(t, start(t, cfg).Close())
	who := maintain(t, cfg).ResolvePerson(t.Context(), store.Person{Users: []bridge.UserID{"file:ann", "spreed:bob"}})
	if want := []bridge.UserID{"file:ann", "spreed:bob", "open:bob"}; !slices.Equal(who.Users, want) {
		t.Errorf("the erasure covers %v, want %v", who.Users, want)
	}
}
