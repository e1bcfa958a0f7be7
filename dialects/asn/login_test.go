package asn_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dragoman/bridge"
	opengate "dragoman/bridge/gate"
	"dragoman/dialects/asn"
)

// countingGate accepts all credentials and counts the reported failures.
type countingGate struct {
	opengate.AllowAll
	failures int
}

func (c *countingGate) Failed(bridge.Credentials) { c.failures++ }

// closeWorld closes a world that runs outside a synctest bubble.
func closeWorld(t testing.TB, w *world) {
	t.Helper()
	if err := errors.Join(w.Local.Close(), w.Rooms.Close(context.Background()), w.db.Close()); err != nil {
		t.Error(err)
	}
}

// TestPasswords checks that password logins need a configured method outside development mode. Otherwise any
// client could claim to be the organizer of a meeting.
func TestPasswords(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(file, []byte("alice:"+string(opengate.Hash("of the file"))+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		dev      bool
		set      func(*asn.Config)
		password string
		status   int
		failures int
	}{
		"development":               {true, nil, "pass", http.StatusOK, 0},
		"not configured":            {false, nil, "pass", http.StatusUnauthorized, 0},
		"user file":                 {false, func(c *asn.Config) { c.UserFile = file }, "of the file", http.StatusOK, 0},
		"user file, wrong password": {false, func(c *asn.Config) { c.UserFile = file }, "pass", http.StatusUnauthorized, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			front := &countingGate{}
			w.Env.Gate = front
			w.Env.Dev = c.dev
			w.Env.Config = func(v any) error {
				if c.set != nil {
					c.set(v.(*asn.Config))
				}
				return nil
			}
			w.open()
			defer closeWorld(t, w)
			r := bytes.NewBufferString(`{"_type":"AsnRequestAuthTokenArgument"}`)
			status, _, body := w.post("/rest/asnRequestAuthToken", http.Header{"Authorization": {"Basic " + base64.StdEncoding.EncodeToString([]byte("alice:"+c.password))}}, r.Bytes())
			if status != c.status || front.failures != c.failures {
				t.Errorf("got status %d with %d failures, want %d with %d: %s", status, front.failures, c.status, c.failures, body)
			}
		})
	}
}

// TestAdvice checks that settings unsuitable for production are logged with their keys.
func TestAdvice(t *testing.T) {
	const all = "user_file domain limits.frame"
	for _, c := range []struct {
		dev  bool
		want string
	}{{true, ""}, {false, all}} {
		var out bytes.Buffer
		w := newWorld(t)
		w.Env.Dev, w.Env.Login, w.Env.Limits.Read = c.dev, opengate.DenyAll{}, 1<<20
		w.Env.Log = slog.New(slog.NewTextHandler(&out, nil))
		w.open()
		if n := strings.Count(out.String(), "level=WARN"); n != len(strings.Fields(c.want)) {
			t.Errorf("unexpected number of warnings (%d): %s", n, &out)
		}
		for key := range strings.FieldsSeq(c.want) {
			if !strings.Contains(out.String(), "key="+key) {
				t.Errorf("no warning about %s: %s", key, &out)
			}
		}
		closeWorld(t, w)
	}
	c := asn.DefaultConfig()
	c.Domain, c.UserFile = "example.org", "users"
	if got := c.Advice(false, 0); len(got) > 0 {
		t.Errorf("warnings for a complete configuration: %v", got)
	}
	for _, bad := range []func(*asn.Config){
		func(c *asn.Config) { c.UserFile, c.Callback = "x", "http://x/" },
		func(c *asn.Config) { c.Callback = "x" },
		func(c *asn.Config) { c.Callback, c.CallbackTimeout = "http://x/", 0 },
	} {
		c := asn.DefaultConfig()
		if bad(&c); c.Validate() == nil {
			t.Errorf("Validate accepted %+v", c)
		}
	}
}
