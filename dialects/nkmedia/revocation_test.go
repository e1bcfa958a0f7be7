package nkmedia_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gorilla/websocket"

	"dragoman/bridge/gate"
	"dragoman/dialects/nkmedia"
	"dragoman/e2e/dialecttest"
)

// logInIdle logs a user in. The returned channel is closed when the connection ends.
func (w *world) logInIdle(user string) <-chan struct{} {
	w.T.Helper()
	ws, resp, err := dialecttest.Dialer(w.Local).Dial("ws://dragoman.test/", nil)
	if err != nil {
		w.T.Fatal(err)
	}
	resp.Body.Close()
	w.T.Cleanup(func() { ws.Close() })
	login := `{"class":"core","subclass":"user","cmd":"login","tid":1,"data":{"user":"` + user + `","pass":"pass"}}`
	if err := ws.WriteMessage(websocket.TextMessage, []byte(login)); err != nil {
		w.T.Fatal(err)
	}
	for data := []byte(nil); !strings.Contains(string(data), "session_id"); {
		if _, data, err = ws.ReadMessage(); err != nil {
			w.T.Fatal(err)
		}
	}
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		var ping struct{ Tid int }
		for ws.ReadJSON(&ping) == nil {
			_ = ws.WriteJSON(map[string]any{"result": "ok", "tid": ping.Tid})
		}
	}()
	return closed
}

func TestLostAccess(t *testing.T) {
	file, hash := filepath.Join(t.TempDir(), "users"), string(gate.Hash("pass"))
	list := func(names ...string) {
		if err := os.WriteFile(file, []byte(strings.Join(names, ":"+hash+"\n")+":"+hash), 0o600); err != nil {
			t.Error(err)
		}
	}
	list("deleted", "revoked", "kept", "changed")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.EnableRevocations()
		w.configure(func(c *nkmedia.Config) { c.UserFile = file })
		defer w.open().Close()
		closed := map[string]<-chan struct{}{}
		for _, name := range []string{"deleted", "revoked", "kept", "changed"} {
			closed[name] = w.logInIdle(name)
		}
		list("revoked", "kept", "changed:"+string(gate.Hash("pass"))+" #")
		w.Revoke("file:revoked")
		closed["new login"] = w.logInIdle("revoked")
		closed["new password"] = w.logInIdle("changed")
		w.AwaitSweeps()
		for name, want := range map[string]bool{"deleted": true, "revoked": true, "changed": true, "kept": false, "new login": false, "new password": false} {
			got := false
			select {
			case <-closed[name]:
				got = true
			default:
			}
			if got != want {
				t.Errorf("%s: closed is %t, want %t", name, got, want)
			}
		}
	})
}
