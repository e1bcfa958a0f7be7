package spreed

import (
	"crypto/rand"
	"net/http"
	"strings"

	"dragoman/bridge"
)

// keyCookie names the session cookie by which rooms recognize a browser. The web client holds its resume token only in
// memory, and so loses it in a reload.
const keyCookie = "spreed-attendance"

// keySize is the length of the cookie's value, in base32 characters.
const keySize = 26

// attendanceKey returns the JoinRequest.Key of a WebSocket handshake, and the response header that sets a new key. The
// handshake sets the cookie, because another server may serve the page.
func (s *server) attendanceKey(r *http.Request) (bridge.Secret, http.Header) {
	if c, err := r.Cookie(keyCookie); err == nil && len(c.Value) == keySize {
		return bridge.Secret(c.Value), nil
	}
	// Without a Path, the browser uses the directory of the WebSocket's URL, which is correct behind any proxy.
	c := http.Cookie{
		Name: keyCookie, Value: rand.Text()[:keySize], HttpOnly: true, Secure: s.root(r).Scheme == "https", SameSite: http.SameSiteLaxMode,
	}
	return bridge.Secret(c.Value), http.Header{"Set-Cookie": {c.String()}}
}

// storesCookies reports whether a handshake comes from a browser's page on this host. A page of another site does not
// send the cookie again.
func storesCookies(r *http.Request) bool {
	return strings.HasPrefix(r.UserAgent(), "Mozilla/") && strings.HasSuffix(r.Header.Get("Origin"), "://"+r.Host)
}
