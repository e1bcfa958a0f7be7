package spreed_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed"
	"dragoman/e2e/dialecttest"
)

// spreed-webrtc 0.29, with the secrets of importedSite, issued these values to two browsers that registered and became
// contacts.
const (
	oldAnn        = "719d1af2-0065-41cb-99cb-5e702c9171f8@local"
	oldAnnSuserid = "03jDMzTkVCk0qfjvPGcJyKhDPRrsQhXwOUkdUsltgAA="
	oldBob        = "966c482d-c972-41f2-a8da-090fa61b814d@local"
	oldContact    = "MTc5ODQxODUzNnxZNG9rWHhGQTZBa041VDBUZTRoS1poMHZfTWEwX2FqNlRYbDBiRm5fNTIwNWtzbkxHOGlxbFBNUVlQV0pPVU5xT3ptTFpvUzNWbXJWOENqTHlvRHlhZnp3cEktSEttSGRUMEczVF9HUExVY1lVQlJfbHJHNU1JTHI0U2JFUFJSeldzSVFnS25FdVEtQU1OeEdfdUZaWlU0QU9pR1lPYnNUbzBIbGlvd09fRnoza09CTDRMOGdSOGREYkNIT2dnPT1875AuYLAVQy-FqWmO0ZdENxx2QU8lYIEWKQ1055KbCac="
)

var (
	oldAnnLogin = userProof{Useridcombo: "1830559314:" + oldAnn, Secret: "av+9WKlvi0jHN4ELKgxqSGuG/1W7qILYOvLgGpc/Q4E="}
	oldBobLogin = userProof{Useridcombo: "1830559335:" + oldBob, Secret: "kr5opGtM2+OQXR8blM89HO8XTaxy6uVVL1LxFCYB+4w="}
)

func importedSite(c *spreed.Config) {
	c.Users.Enabled, c.Users.Secret = true, "shared"
	c.Original = spreed.Original{
		ServerToken: "the-public-token", SessionSecret: "a-session-secret-with-32-bytes-of-text", EncryptionSecret: "000102030405060708090a0b0c0d0e0f",
	}
}

func (c *tab) logIn(p userProof) *tab {
	p = c.nonceFor(p)
	return c.send("Authentication", `"Authentication":{"Userid":%q,"Nonce":%q}`, p.Userid, p.Nonce)
}

func TestOriginalAccountsAndContacts(t *testing.T) {
	if got := body(t, get(mount(t, importedSite), "/api/v1/config")); !strings.Contains(got, `"Token": "the-public-token"`) {
		t.Errorf("the page cannot decrypt its login with %s", got)
	}
	inEachTopology(t, importedSite, func(_ *testing.T, w *world) {
		const lookup = `"Sessions":{"Type":"contact","Token":%q}`
		const request = `"To":%q,"Type":"Chat","Chat":{"NoEcho":true,"Status":{"ContactRequest":{"Success":%t,"Token":%q}}}`
		ann := w.openTab(nil, nil).logIn(oldAnnLogin).expect(oldAnn, oldAnnSuserid)
		bob := w.openTab(nil, nil).logIn(oldBobLogin).expect(oldBob)
		ann.send("Sessions", lookup, oldContact).expect(bob.self.ID)
		ann.send("Sessions", lookup, "N"+oldContact[1:]).expect("token is invalid")
		bob.send("Chat", request, ann.self.ID, true, oldContact)
		ann.expect(`"Success":true`)

		cloud := w.openTab(nil, nil).logIn(signedByPage("alice:2")).expect(`"Userid":"alice"`)
		cloud.send("Sessions", lookup, oldContact).expect("another user").send("Chat", request, ann.self.ID, false, "")
		_, token, _ := strings.Cut(ann.expect("alice").seen, `"Token":"`)
		token, _, _ = strings.Cut(token, `"`)
		ann.send("Chat", request, cloud.self.ID, true, token)
		cloud.expect(`"Success":true`)
	})
}

func TestOriginalRegistrationIsRevocable(t *testing.T) {
	withUsers(t, func(t *testing.T, w *world) {
		combo := fmt.Sprintf("%d:%s", time.Now().AddDate(0, 0, 372).Unix(), oldAnn)
		mac := hmac.New(sha256.New, []byte("shared"))
		mac.Write([]byte(combo))
		login := userProof{Useridcombo: combo, Secret: base64.StdEncoding.EncodeToString(mac.Sum(nil))}
		w.openTab(nil, nil).logIn(login).expect(oldAnn)
		w.Revoke("spreed:" + oldAnn)
		<-time.After(2 * time.Hour)
		if w.resumeUser("").nonceFor(login).Nonce != "" {
			t.Error("a revoked registration was accepted")
		}
	})
}

func TestHeaderAuthenticatesHandshake(t *testing.T) {
	for _, imported := range []bool{true, false} {
		inEachTopology(t, func(c *spreed.Config) {
			if c.Users.Enabled, c.Users.Mode = true, "httpheader"; imported {
				importedSite(c)
			}
		}, func(t *testing.T, w *world) {
			for origin, want := range map[string]bool{"http://spreed.test": imported, "http://other.test": false} {
				if got := w.openTab(nil, http.Header{"Origin": {origin}, "X-Userid": {"ann"}}).self.Userid; (got == "ann") != want {
					t.Errorf("imported: %t, origin %s: the user is %q", imported, origin, got)
				}
			}
		})
	}
}

// The web client deletes its registration after an error response.
func TestRegistrationSurvivesOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.cfg = importedSite
		w.FailCommands(dialecttest.Unreachable[bridge.Send])
		defer w.open().Close()
		c := w.openTab(nil, nil)
		if c.nonceFor(oldAnnLogin).Nonce == "" || c.nonceFor(userProof{Useridcombo: oldAnnLogin.Useridcombo}).Nonce != "" {
			t.Error("exactly the valid registration must get a nonce")
		}
		c.logIn(oldAnnLogin).expect("invalid_session_token")
	})
}
