package spreed_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/spreed"
	"dragoman/e2e/dialecttest"
)

// userConn is a connection and the latest Self that it received.
type userConn struct {
	w    *world
	ws   *websocket.Conn
	self struct{ Type, ID, Sid, Userid, Token string }
}

// userProof is the response of the REST API to a login or a registration.
type userProof struct{ Nonce, Userid, Useridcombo, Secret string }

func withUsers(t *testing.T, f func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.EnableRevocations()
		w.cfg = func(c *spreed.Config) {
			c.Users.Enabled, c.Users.Secret, c.Users.AllowRegistration = true, "shared", true
		}
		defer w.open().Close()
		f(t, w)
	})
}

func (w *world) resumeUser(token string) *userConn {
	w.T.Helper()
	ws, resp, err := dialecttest.Dialer(w.Local).Dial("ws://spreed.test/ws?t="+token, nil)
	if err != nil {
		w.T.Fatal(err)
	}
	resp.Body.Close()
	w.T.Cleanup(func() { ws.Close() })
	c := &userConn{w: w, ws: ws}
	c.readSelf()
	return c
}

func (c *userConn) readSelf() {
	c.w.T.Helper()
	if err := c.ws.ReadJSON(&struct{ Data any }{&c.self}); err != nil {
		c.w.T.Fatal(err)
	}
}

// request sends a user's credential for this session to the REST API.
func (c *userConn) request(method, path string, p userProof) (out userProof) {
	c.w.T.Helper()
	body := fmt.Sprintf(`{"id":%q,"sid":%q,"useridcombo":%q,"secret":%q}`, c.self.ID, c.self.Sid, p.Useridcombo, p.Secret)
	r, _ := http.NewRequestWithContext(c.w.T.Context(), method, "http://spreed.test/api/v1/"+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	resp, err := dialecttest.HTTPClient(c.w.Local).Do(r)
	if err != nil {
		c.w.T.Fatal(err)
	}
	defer resp.Body.Close()
	_ = json.NewDecoder(resp.Body).Decode(&out) // a refusal leaves it empty
	return out
}

func (c *userConn) nonceFor(p userProof) userProof {
	return c.request(http.MethodPatch, "sessions/"+c.self.ID+"/", p)
}

func (c *userConn) authenticate(p userProof) *userConn {
	c.w.T.Helper()
	doc := fmt.Sprintf(`{"Type":"Authentication","Authentication":{"Type":"Authentication","Authentication":{"Userid":%q,"Nonce":%q}}}`, p.Userid, p.Nonce)
	if err := c.ws.WriteMessage(websocket.TextMessage, []byte(doc)); err != nil {
		c.w.T.Fatal(err)
	}
	c.readSelf()
	return c
}

// signedByPage returns the credential that a web application with the shared secret issues to a user.
func signedByPage(user string) userProof {
	combo := fmt.Sprintf("%d:%s", time.Now().Add(time.Hour).Unix(), user)
	mac := hmac.New(sha256.New, []byte("shared"))
	mac.Write([]byte(combo))
	return userProof{Useridcombo: combo, Secret: base64.StdEncoding.EncodeToString(mac.Sum(nil))}
}

func (w *world) logInUser(user string) *userConn {
	c := w.resumeUser("")
	return c.authenticate(c.nonceFor(signedByPage(user)))
}

// Released versions have stored the ban of the account ann as "open:ann".
func TestStoredBanAppliesToUser(t *testing.T) {
	withUsers(t, func(t *testing.T, w *world) {
		const hello = `{"Type":"Hello","Hello":{"Name":"team","Type":""}}`
		if err := w.logInUser("ann").ws.WriteMessage(websocket.TextMessage, []byte(hello)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		at, err := bridge.ReadRoom(t.Context(), w.Env.Host, "team", bridge.AccessService)
		if err != nil || len(at.Participants) != 1 || at.Participants[0].User != "open:ann" {
			t.Errorf("the participants are %+v: %v", at.Participants, err)
		}
	})
}

func TestRevokedUser(t *testing.T) {
	withUsers(t, func(t *testing.T, w *world) {
		proof := signedByPage("ann")
		ann, bob, pending := w.logInUser("ann"), w.logInUser("bob"), w.resumeUser("")
		nonce := pending.nonceFor(proof)
		if ann.self.Userid != "ann" || nonce.Nonce == "" {
			t.Fatal("login failed")
		}
		w.Revoke("spreed:ann")
		start := time.Now()
		_ = ann.ws.SetReadDeadline(start.Add(time.Second))
		if _, _, err := ann.ws.ReadMessage(); err == nil || time.Since(start) > 0 {
			t.Error("the connection is still open")
		}
		if got := w.resumeUser(ann.self.Token).self; got.Userid != "" || got.ID == ann.self.ID {
			t.Error("the session was resumed")
		}
		if pending.authenticate(nonce).self.Userid != "" {
			t.Error("a nonce from before the revocation was accepted")
		}
		if w.resumeUser("").nonceFor(proof).Nonce != "" {
			t.Error("a useridcombo from before the revocation was accepted")
		}
		if w.resumeUser(bob.self.Token).self.Userid != "bob" {
			t.Error("another user lost access")
		}
		<-time.After(time.Hour)
		if w.resumeUser(w.logInUser("ann").self.Token).self.Userid != "ann" {
			t.Error("a new login was refused")
		}
	})
}

func TestRevokedRegistration(t *testing.T) {
	withUsers(t, func(t *testing.T, w *world) {
		proof := w.resumeUser("").request(http.MethodPost, "users", userProof{})
		if w.resumeUser("").nonceFor(proof).Nonce == "" {
			t.Fatal("the registration was refused")
		}
		w.Revoke(bridge.UserID("spreed:" + proof.Userid))
		<-time.After(2 * time.Hour)
		if w.resumeUser("").nonceFor(proof).Nonce != "" {
			t.Error("a revoked registration was accepted")
		}
	})
}

func TestResumptionIsBounded(t *testing.T) {
	withUsers(t, func(t *testing.T, w *world) {
		c, start := w.logInUser("ann"), time.Now()
		for c.self.Userid == "ann" && time.Since(start) < 48*time.Hour {
			c.ws.Close()
			<-time.After(5 * time.Hour)
			c = w.resumeUser(c.self.Token)
		}
		if got := time.Since(start); got != 25*time.Hour {
			t.Errorf("first refusal after %s, want 25h", got)
		}
	})
}
