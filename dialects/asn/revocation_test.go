package asn_test

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/rose"
	"dragoman/e2e/dialecttest"
)

func bearer(token bridge.Secret) http.Header {
	return http.Header{"Authorization": {"Bearer " + string(token)}}
}

// renew exchanges a token for a new one. It returns "" if the request is refused.
func (w *world) renew(token bridge.Secret) bridge.Secret {
	w.T.Helper()
	status, _, body := w.post("/rest/asnRequestAuthToken", bearer(token), []byte("{}"))
	var r rose.RequestAuthTokenResult
	if status != http.StatusOK || rose.JSON.Unmarshal(body, &r) != nil {
		return ""
	}
	return r.Token
}

func (w *world) dialPath(path string, header http.Header) *websocket.Conn {
	w.T.Helper()
	ws, resp, err := dialecttest.Dialer(w.Local).Dial("ws://dragoman.test"+path, header)
	if err != nil {
		w.T.Fatal(err)
	}
	resp.Body.Close()
	w.T.Cleanup(func() { ws.Close() })
	return ws
}

// closeCode reads until the connection ends or the wait is over. It returns 0 without a close frame.
func closeCode(ws *websocket.Conn, wait time.Duration) int {
	code := 0
	ws.SetCloseHandler(func(c int, _ string) error { code = c; return nil })
	_ = ws.SetReadDeadline(time.Now().Add(wait))
	for {
		if _, _, err := ws.ReadMessage(); err != nil {
			return code
		}
	}
}

// joinWith joins with a token on a connection that has no login of its own.
func (w *world) joinWith(t *testing.T, room string, token bridge.Secret) (*websocket.Conn, bridge.Secret) {
	t.Helper()
	a := joinArgument("Alice")
	a.ConferenceID, a.Token, a.Publisher = room, &token, false
	ws := w.sendJoin(w.dial(), 1, a)
	var r rose.JoinConferenceResult
	readResult(t, ws, 1, &r)
	return ws, r.SessionToken
}

func (w *world) partyExists(session bridge.Secret) bool {
	status, _, _ := w.post("/rest/asnConferenceKeepAlive", nil, rose.JSON.Marshal(&rose.ConferenceKeepAliveArgument{SessionToken: session}))
	return status == http.StatusOK
}

func writeUsers(t *testing.T, file string, lines ...string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
}

func withUserFile(file string) func(*world) {
	return func(w *world) {
		w.EnableRevocations()
		w.configure(func(c *asn.Config) { c.UserFile = file })
	}
}

func TestLostAccess(t *testing.T) {
	hash := string(gate.Hash("pass"))
	for _, how := range []string{"deleted", "revoked", "new password"} {
		t.Run(how, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "users")
			writeUsers(t, file, "alice:"+hash, "bob:"+hash)
			inBubble(t, withUserFile(file), func(t *testing.T, w *world) {
				token, bobToken := w.token("alice"), w.token("bob")
				var proxy struct{ SessionID string }
				_, _, body := w.post("/ws/client/createsession", basic("alice"), nil)
				if err := json.Unmarshal(body, &proxy); err != nil {
					t.Fatal(err)
				}
				idle := w.dialPath("/ws", basic("alice"))
				first, connected := w.joinWith(t, "c-1", token)
				second, lingering := w.joinWith(t, "c-2", token)
				third, bob := w.joinWith(t, "c-1", bobToken)
				second.Close()
				go closeCode(first, time.Minute)
				go closeCode(third, time.Minute)
				w.AwaitSweeps()
				if !w.partyExists(connected) || !w.partyExists(lingering) {
					t.Fatal("a party of a valid user was removed")
				}

				switch how {
				case "deleted":
					writeUsers(t, file, "bob:"+hash)
				case "new password": // the same text with another salt, so that the helpers can log in
					writeUsers(t, file, "alice:"+string(gate.Hash("pass"))+" # changed", "bob:"+hash)
				default:
					if _, err := w.Env.Revocations.Revoke(t.Context(), "file:alice", 0); err != nil {
						t.Fatal(err)
					}
				}
				w.checkRefused(t, token, proxy.SessionID)
				if code := closeCode(idle, 6*time.Second); code != websocket.ClosePolicyViolation {
					t.Errorf("connection in no room: close code %d", code)
				}
				w.AwaitSweeps()
				if c, l := w.partyExists(connected), w.partyExists(lingering); c || l {
					t.Errorf("party still exists: connected %t, lingering %t", c, l)
				}
				if !w.partyExists(bob) || w.renew(bobToken) == "" {
					t.Error("another user lost access")
				}
				if how != "deleted" && w.renew(w.token("alice")) == "" {
					t.Error("a new login after the revocation was refused")
				}
				first.Close()
				third.Close()
				<-time.After(time.Minute) // the remaining parties expire
			})
		})
	}
}

// checkRefused checks that a token and a web proxy session are refused on every route that takes them.
func (w *world) checkRefused(t *testing.T, token bridge.Secret, session string) {
	t.Helper()
	if w.renew(token) != "" {
		t.Error("the token was renewed")
	}
	if status, _, _ := w.post("/rest/asnListScheduledMeetings", nil, rose.JSON.Marshal(&rose.ListScheduledMeetingsArgument{Token: &token})); status == http.StatusOK {
		t.Error("the token was accepted in an argument")
	}
	if status, _, _ := w.post("/ws/client/asnListScheduledMeetings", http.Header{"X-Ucsessionid": {session}}, []byte("{}")); status != http.StatusUnauthorized {
		t.Errorf("web proxy session: status %d", status)
	}
	a := joinArgument("Alice")
	a.Token, a.Publisher = &token, false
	ws := w.sendJoin(w.dial(), 1, a)
	defer ws.Close()
	_, data, _ := ws.ReadMessage()
	if m, err := rose.JSON.Decode(data); err != nil || m.Error == nil {
		t.Error("the token was accepted in a join")
	}
}

// A token must not keep an address that the user file has given to another user.
func TestTokenFollowsUserFile(t *testing.T) {
	file, hash := filepath.Join(t.TempDir(), "users"), string(gate.Hash("pass"))
	writeUsers(t, file, "alice:"+hash+" Alice <chair@example.org>")
	inBubble(t, withUserFile(file), func(t *testing.T, w *world) {
		token := w.token("alice")
		writeUsers(t, file, "alice:"+hash+" Alice <alice.new@example.org>")
		for range 60 { // a listed user may renew beyond login_life
			if token = w.renew(token); token == "" {
				t.Fatal("renewal refused")
			}
			<-time.After(30 * time.Minute)
		}
		if mail := claimsOf(t, token).Mail; mail != "alice.new@example.org" {
			t.Errorf("address in the token: %s", mail)
		}
	})
}

func TestRenewalIsBounded(t *testing.T) {
	for name, first := range map[string]func(*world) bridge.Secret{
		"password": func(w *world) bridge.Secret { return w.token("alice") },
		"provider": func(w *world) bridge.Secret { return w.renew("oidc") },
		"operator": func(w *world) bridge.Secret {
			token, _ := asn.MakeToken(w.Env.IDs, asn.Claims{User: "token:alice"}, time.Hour)
			return token
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, nil, func(t *testing.T, w *world) {
				start := time.Now()
				for token := first(w); token != "" && time.Since(start) < 48*time.Hour; token = w.renew(token) {
					<-time.After(30 * time.Minute)
				}
				if got := time.Since(start); got != 24*time.Hour {
					t.Errorf("the token was renewed for %s, want 24h", got)
				}
			})
		})
	}
}

func TestIdleConnectionEndsWithItsLogin(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		ws, start := w.dialPath("/ws", basic("alice")), time.Now()
		if err := ws.WriteMessage(websocket.TextMessage, []byte("{}")); err != nil {
			t.Fatal(err)
		}
		if code := closeCode(ws, 25*time.Hour); code != websocket.ClosePolicyViolation || time.Since(start) < 24*time.Hour {
			t.Errorf("close code %d after %s", code, time.Since(start))
		}
	})
}

func claimsOf(t *testing.T, token bridge.Secret) (c asn.Claims) {
	t.Helper()
	data, err := base64.RawURLEncoding.DecodeString(strings.Split(string(token), ".")[1])
	if err != nil || json.Unmarshal(data, &c) != nil {
		t.Fatal("cannot decode the token")
	}
	return c
}
