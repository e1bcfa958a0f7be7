package asn_test

import (
	"path/filepath"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects/asn"
)

// restart mounts a new dialect on the same store.
func (w *world) restart() {
	w.T.Helper()
	time.Sleep(time.Second) // virtual time: see inBubble
	if err := w.Local.Close(); err != nil {
		w.T.Fatal(err)
	}
	w.d = asn.New()
	w.open()
}

func TestNewPasswordEndsTokensAcrossRestarts(t *testing.T) {
	file, hash := filepath.Join(t.TempDir(), "users"), string(gate.Hash("pass"))
	writeUsers(t, file, "alice:"+hash, "bob:"+hash)
	inBubble(t, withUserFile(file), func(t *testing.T, w *world) {
		tokensOf := func(name string) map[string]bridge.Secret {
			unstamped, err := asn.MakeToken(w.Env.IDs, asn.Claims{User: bridge.UserID("file:" + name), Login: name}, time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			return map[string]bridge.Secret{"of this release": w.token(name), "of 0.11.0": unstamped, "renewed from 0.11.0": w.renew(unstamped)}
		}
		alice, bob := tokensOf("alice"), tokensOf("bob")
		writeUsers(t, file, "alice:"+string(gate.Hash("pass")), "bob:"+hash+" Bob <bob@example.org>")
		for _, when := range []string{"before the restart", "after the restart"} {
			for kind := range alice {
				if w.renew(alice[kind]) != "" || w.renew(bob[kind]) == "" {
					t.Errorf("%s, a token %s should end only with its own user's password", when, kind)
				}
			}
			if w.renew(w.renew(w.token("alice"))) == "" {
				t.Errorf("%s, the token of a new login is refused", when)
			}
			w.restart()
		}
	})
}
